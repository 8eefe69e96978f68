# shellcheck shell=bash
# templates/testdata/kubectl/server.sh runs this with a real API server. OPERATOR is Calico's operator. The chart is a
# stand-in, which writes the Installation from its values as Calico's does.
# shellcheck source=/dev/null
. "$ROOT/test/e2e/charts/machine.sh"
KUBECONFIG=$ADMIN "$OPERATOR" &>operator.log &

# await PATTERN COMMAND...
await() {
  for _ in {1..120}; do
    if "${@:2}" 2>&1 | grep -qE "$1"; then return; fi
    sleep 1
  done
  says "$@"
}

# calico VERSION MTU
calico() {
  spec "cni: {calico: {chart: ./operator-$1.0.0.tgz, crds: ./crds-$1.0.0.tgz, values: {installation: {calicoNetwork: {mtu: $2}}}}}"
  render
}
mtu() { k -n calico-system get daemonset calico-node -o 'jsonpath={..env[?(@.name=="FELIX_VXLANMTU")].value}'; }
pool() { k get ippools.crd.projectcalico.org -o 'jsonpath={.items[*].metadata.uid} {.items[*].spec}'; }

for v in 1 2; do
  chart $v/crds $v.0.0
  chart $v/operator $v.0.0
  printf '%s\n' 'apiVersion: operator.tigera.io/v1' 'kind: Installation' 'metadata: {name: default}' \
    'spec: {{ toJson .Values.installation }}' >$v/operator/templates/installation.yaml
done
must helm package {1,2}/{crds,operator}
await 'Starting workers' cat operator.log

must k create -f - <<<'{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "cp1", "labels": {"kubernetes.io/os": "linux"}}}'
calico 1 1400
for i in 0 1 2; do must on_machine install_addon $i; done
await 1400 mtu
await blockSize k get installation default -o 'jsonpath={.spec.calicoNetwork.ipPools}'
before=$(pool)

echo "== An upgrade, the way back, and an upgrade with -overwrite."
for step in '2 1300' '1 1400' '2 1350 forced_addons=(2)'; do
  read -r version size job <<<"$step"
  calico "$version" "$size"
  JOB="addons=(1 2) $job" must on_machine run_step
  await "$size" mtu
  await blockSize k get installation default -o 'jsonpath={.spec.calicoNetwork.ipPools}' # the operator adds its defaults again
  same "the IP pool after $step" "$(pool)" "$before"
done
