# shellcheck shell=bash
# templates/testdata/kubectl/server.sh runs this with a real API server. OPERATOR is Calico's operator, INSTALLATION
# the file of what it has to install, and ENDPOINT the host and port of the API if there is no kube-proxy. Prints what the operator
# makes, as JSON.
export KUBECONFIG=$ADMIN
"$OPERATOR" &>operator.log &
pid=$!

# until_there COMMAND...: waits until the command succeeds, as long as the operator runs.
until_there() {
  for _ in {1..120}; do
    if "$@" &>last; then return; fi
    kill -0 $pid || break
    sleep 0.5
  done
  { echo "$* failed for long:" && cat last && kubectl get tigerastatus -o yaml && tail -n 30 operator.log; } >&2
  exit 1
}

# settled: the operator has no complaint about the newest Installation, and has written what depends on it.
settled() {
  kubectl get tigerastatus/calico -o jsonpath='{.status.conditions[?(@.type=="Degraded")].status}' | grep -q False &&
    kubectl get felixconfiguration/default -o jsonpath='{.spec.nftablesMode}' | grep -q .
}

until_there kubectl wait --for condition=Established --timeout 1s crd/installations.operator.tigera.io crd/ippools.crd.projectcalico.org
kubectl create namespace tigera-operator >&2
kubectl create -f - >&2 <<<'{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "cp1", "labels": {"kubernetes.io/os": "linux"}}}'
if [[ $ENDPOINT ]]; then
  kubectl create configmap kubernetes-services-endpoint --namespace tigera-operator \
    --from-literal "KUBERNETES_SERVICE_HOST=${ENDPOINT% *}" --from-literal "KUBERNETES_SERVICE_PORT=${ENDPOINT#* }" >&2
fi
# A field that the operator does not know is an error.
kubectl create --validate=strict -f "$INSTALLATION" >&2 || exit
until_there kubectl get --namespace calico-system daemonset/calico-node
until_there settled
kubectl get --namespace calico-system daemonset,deployment -o json
kubectl get felixconfiguration/default -o json
