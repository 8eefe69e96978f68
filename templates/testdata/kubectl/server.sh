#!/bin/bash
# server.sh PROGRAMS CALLS: starts a real API server with etcd, and runs the script CALLS with them. Both run in a
# network namespace of their own. PROGRAMS is a folder with etcd, kube-apiserver, kubeadm and kubectl.
set -eu
if [[ ${3:-} != inside ]]; then
  exec unshare --net --mount --pid --fork --mount-proc --kill-child bash "$0" "$(realpath "$1")" "$(realpath "$2")" inside
fi
export PATH=$1:$PATH
calls=$2
folder=$(mktemp -d)
trap '{ kill -9 $(jobs -p) && wait; } 2>/dev/null || :; rm -rf "$folder"' EXIT
cd "$folder"
ip link set lo up && ip address add 10.0.0.1/24 dev lo && ip route add default dev lo
pki=$folder/pki version=$(kubeadm version -o short)
flags=(--cert-dir "$pki" --apiserver-advertise-address 10.0.0.1 --kubernetes-version "$version")
kubeadm init phase certs all "${flags[@]}" &>log
for who in admin super-admin; do kubeadm init phase kubeconfig $who "${flags[@]}" --kubeconfig-dir "$folder" &>>log; done
etcd --data-dir etcd --unsafe-no-fsync &>etcd.log &
kube-apiserver --advertise-address 10.0.0.1 --etcd-servers http://127.0.0.1:2379 --client-ca-file pki/ca.crt \
  --tls-cert-file pki/apiserver.crt --tls-private-key-file pki/apiserver.key --service-account-key-file pki/sa.pub \
  --service-account-signing-key-file pki/sa.key --service-account-issuer https://k8s --authorization-mode Node,RBAC \
  --service-cluster-ip-range 10.96.0.0/12 --allow-privileged &>api.log &
export ADMIN=$folder/admin.conf
until kubectl --kubeconfig "$ADMIN" get --raw /healthz &>/dev/null; do
  kill -0 $! || { tail -n 5 api.log >&2 && exit 1; }
  sleep 0.5
done
# kubeadm init gives admin.conf its rights in this way.
kubectl --kubeconfig super-admin.conf create clusterrolebinding kubeadm:cluster-admins --clusterrole cluster-admin \
  --group kubeadm:cluster-admins >>log
until kubectl --kubeconfig "$ADMIN" auth can-i create nodes &>/dev/null; do sleep 0.2; done

make() { kubectl --kubeconfig "$ADMIN" create -f - >/dev/null; }
node() {
  make <<<'{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "'"$1"'"}, "status": {
    "conditions": [{"type": "MemoryPressure", "status": "False"}, {"type": "Ready", "status": "'"$2"'"}],
    "addresses": [{"type": "Hostname", "address": "'"$1"'"}, {"type": "InternalIP", "address": "'"$3"'"}]}}'
}
token() {
  make <<<'{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "bootstrap-token-'"$1"'", "namespace": "kube-system"},
    "type": "bootstrap.kubernetes.io/token", "stringData": {"token-id": "'"$1"'", "description": "'"$2"'"}}'
}
given() {
  node node1 True 10.0.0.1
  node node2 Unknown 10.0.0.2
  token first1 "muster: made by kubeadm init"
  token other1 "for node7"
  make <<<'{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "another", "namespace": "kube-system"}}'
  make <<<'{"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "kube-proxy", "namespace": "kube-system"},
    "spec": {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}},
      "spec": {"containers": [{"name": "a", "image": "a"}]}}}}'
  kubectl --kubeconfig "$ADMIN" -n kube-system create deployment coredns --image a --replicas 2 >/dev/null
}
given_coredns() {
  local generation ready period threshold system=(kubectl --kubeconfig "$ADMIN" -n kube-system)
  read -r generation ready period threshold <<<"$1"
  "${system[@]}" delete deployment coredns
  make <<<'{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "coredns", "namespace": "kube-system"},
    "spec": {"selector": {"matchLabels": {"a": "b"}}, "template": {"metadata": {"labels": {"a": "b"}},
      "spec": {"containers": [{"name": "coredns", "image": "a", "readinessProbe": {"httpGet": {"port": 8181},
        "periodSeconds": '"$period"', "failureThreshold": '"$threshold"'}}]}}}}'
  "${system[@]}" scale deployment coredns --replicas "$generation"
  "${system[@]}" patch deployment coredns --subresource status -p "status: {replicas: 2, readyReplicas: $ready}"
} >/dev/null
set +e
# shellcheck source=/dev/null
. "$calls"
