# shellcheck shell=bash
# The commands of kubeadm's manual as one script for all machines, with a fixed token. kubeadm pulls in parallel, and a
# worker pulls its images while it waits. make bench-boot compares Muster with this script. The harness prepends the
# configuration files, and the variables VERSION, KEY_URL and WORKER_IMAGES.
set -eu
token=abcdef.0123456789abcdef # made for this test
endpoint=10.77.0.130:6443

# ended STEP: tells the console in the words of Muster's step that does the same.
ended() { echo "muster: ${1/ / 1/1 }: done" >/dev/console; }

# A container's swap and kernel modules are its host's.
sysctl -qe net.ipv4.ip_forward=1 net.bridge.bridge-nf-call-iptables=1
curl -fsSL -o /etc/apt/keyrings/muster-kubernetes-0.asc "$KEY_URL"
apt-get -q update
# containerd finds its configuration at its first start, so it needs no restart.
DEBIAN_FRONTEND=noninteractive apt-get -qy -o Dpkg::Options::=--force-confold install systemd-timesyncd containerd \
  {kubelet,kubeadm,kubectl}="$VERSION-*"
apt-mark hold kubelet kubeadm kubectl
ended "prepare packages-apt"

systemctl enable kubelet
if [ -e /etc/muster/kubeadm-init.yaml ]; then
  sed -i "s/- description: .*/- token: $token/" /etc/muster/kubeadm-init.yaml
  sed -i 's/^  imagePullPolicy: .*/&\n  imagePullSerial: false/' /etc/muster/kubeadm-init.yaml
  kubeadm init --config /etc/muster/kubeadm-init.yaml
  ended "bootstrap control-plane"
  kubectl --kubeconfig /etc/kubernetes/admin.conf apply -f /etc/muster/manifests/flannel.yaml
else
  for image in $WORKER_IMAGES; do ctr --namespace k8s.io images pull "$image" >/dev/null & done
  # kubeadm join would wait for this signature too, but it asks only every five seconds.
  until curl -ksf "https://$endpoint/api/v1/namespaces/kube-public/configmaps/cluster-info" | grep -q jws-kubeconfig; do sleep 0.5; done
  kubeadm join "$endpoint" --token "$token" --discovery-token-unsafe-skip-ca-verification --ignore-preflight-errors SystemVerification
  ended "bootstrap worker"
fi
