# shellcheck shell=bash
# Makes the calls of kubectl that the first-boot steps make, on a cluster that the function given has prepared. For
# each call it prints what the steps use: whether it succeeds, and the text if they read it.
admin() { kubectl --kubeconfig "$ADMIN" --request-timeout 30s "$@"; }
does() { echo "\$ $*" && admin "$@" &>/dev/null && echo "succeeds" || echo "fails"; }
says() { echo "\$ $*" && admin "$@" 2>/dev/null | sed 's/^3[0-9]\{4\}$/PORT/'; echo "[${PIPESTATUS[0]}]"; }
anything() { echo "\$ $*" && if [[ $(admin "$@") ]]; then echo "says something"; else echo "says nothing"; fi; }

each='{range .items[*]}'
# shellcheck disable=SC1078,SC1079 # quotes of jsonpath
ready='.status.conditions[?(@.type=="Ready")].status'
end='{"\n"}{end}'
given
says get nodes -o "jsonpath=$each{.metadata.name}={$ready}$end"
says get nodes -o "jsonpath={.items[*]$ready}"
says get nodes -o "jsonpath=$each{.metadata.name} {.status.addresses[?(@.type==\"InternalIP\")].address}$end"
running='{.status.desiredNumberScheduled} {.status.numberReady}'
says get daemonsets --all-namespaces -o "jsonpath=$each{.metadata.namespace}/{.metadata.name} $running$end"
says -n kube-system get deployment coredns --ignore-not-found -o 'jsonpath={.spec.replicas} {.status.readyReplicas}'
does label node node1 node.kubernetes.io/exclude-from-external-load-balancers-

PROBE=/spec/template/spec/containers/0/readinessProbe
PATCH="
- {op: test, path: /metadata/generation, value: 1}
- {op: test, path: /status/readyReplicas, value: null}
- {op: test, path: $PROBE/periodSeconds, value: 10}
- {op: test, path: $PROBE/failureThreshold, value: 3}
- {op: replace, path: $PROBE/periodSeconds, value: 1}
- {op: replace, path: $PROBE/failureThreshold, value: 30}"
# The Deployment's generation, its ready pods, and the probe's period and threshold.
for state in "1 null 10 3" "2 null 10 3" "1 2 10 3" "1 null 5 3" "1 null 10 6"; do
  given_coredns "$state"
  echo "\$ patch CoreDNS in the state $state"
  admin -n kube-system patch deployment coredns --field-manager=muster-first-boot --type=json -p "$PATCH" 2>/dev/null || echo fails
done

tokens=(-n kube-system get secrets --field-selector type=bootstrap.kubernetes.io/token
  -o "jsonpath=$each{.metadata.name} {.data.description}$end")
says "${tokens[@]}"
does -n kube-system delete secret bootstrap-token-first1 --wait=false
says "${tokens[@]}"

echo '{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "small"}}' >small.yaml
{
  printf '{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "large"}, "data": {"a": "'
  head -c 300000 /dev/zero | tr '\0' a
  echo '"}}'
} >large.yaml
for file in small.yaml large.yaml; do
  does get -f $file
  does apply -f $file
  does apply --server-side --force-conflicts -f $file
  does apply --server-side --force-conflicts -f $file
  does get -f $file
done

# shellcheck disable=SC2054 # kubectl's own comma
left=(get deployment,service muster-check --ignore-not-found -o name)
anything "${left[@]}"
does get deployment muster-check
does create -f - <<<'{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "muster-check"},
  "spec": {"selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}},
    "spec": {"containers": [{"name": "nginx", "image": "nginx"}]}}}}'
does get deployment muster-check
does get service muster-check
does expose deployment muster-check --port=80 --target-port=80 --type=NodePort
does get service muster-check
says get service muster-check -o 'jsonpath={.spec.ports[0].nodePort}'
anything "${left[@]}"
does delete deployment,service muster-check
anything "${left[@]}"
does rollout status deployment muster-check --timeout=1s

ADMIN=missing.conf does get nodes

# kubelet-config.sh merges a patch into the kubelet's configuration with this call, without an API server.
{
  echo "apiVersion: kubelet.config.k8s.io/v1beta1"
  echo "authentication: {anonymous: {enabled: false}, webhook: {cacheTTL: 0s, enabled: true}}"
  echo "clusterDNS: [10.96.0.10]"
  echo "kind: KubeletConfiguration"
} >config.yaml
patch='{"authentication": {"webhook": {"cacheTTL": "10s"}}, "podPidsLimit": 100,
  "evictionHard": {"memory.available": "1Gi", "nodefs.available": "10%"}}'
kubectl patch --local=true -f config.yaml --type merge -p "$patch" -o yaml
