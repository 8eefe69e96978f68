# shellcheck shell=bash
step "waiting for the nodes to be ready" "see journalctl -u kubelet, and kubectl get nodes,pods -A on a control plane"

no_answer() { echo "the API server ($(tail -n 1 "$RUN/nodes.err"))"; }

# missing: prints the nodes of the spec that are not Ready. If all are, it prints the DaemonSets of kube-proxy and the
# pod network that do not run on every node, because a node can be Ready without them. Missing pods on other nodes that
# are not Ready do not count.
missing() {
  local ready node names=() sets off name wanted running
  ready=$(kubectl_admin get nodes 2>"$RUN/nodes.err" \
    -o 'jsonpath={range .items[*]}{.metadata.name}={.status.conditions[?(@.type=="Ready")].status}{"\n"}{end}') ||
    { no_answer && return; }
  for node in "${NODES[@]}"; do
    grep -Fqx "$node=True" <<<"$ready" || names+=("$node")
  done
  if [[ ! ${names[*]} ]]; then
    off=$(grep -vc '=True$' <<<"$ready") || :
    sets=$(kubectl_admin get daemonsets --all-namespaces 2>"$RUN/nodes.err" -o 'jsonpath={range .items[*]}'\
'{.metadata.namespace}/{.metadata.name} {.status.desiredNumberScheduled} {.status.numberReady}{"\n"}{end}') ||
      { no_answer && return; }
    while read -r name wanted running; do
      if [[ $name == kube-* ]] && ((wanted - running > off)); then names+=("$name"); fi
    done <<<"$sets"
  fi
  echo "${names[*]}"
}

# Once is enough: on a young cluster a pod may restart between two looks.
done_already() { [[ -e $RUN/ready ]]; }

# Other machines may boot at any time, so the step waits and does not fail.
run_step() {
  local names
  names=$(missing)
  while [[ $names ]]; do
    waiting "these to be ready: $names"
    sleep "$POLL"
    names=$(missing)
  done
  rm -f "$RUN/cni-images" # the list would be outdated after an upgrade of the CNI plugin
  : >"$RUN/ready"
}
