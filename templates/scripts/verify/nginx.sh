# shellcheck shell=bash
step "checking the cluster with nginx" \
  "see kubectl --kubeconfig $ADMIN describe pods -A -l app=muster-check: a node must take pods, and pull $NGINX_IMAGE"

kubectl_check() { kubectl_admin ${NGINX_NAMESPACE:+--namespace "$NGINX_NAMESPACE"} "$@"; }

# Only the control plane that ran kubeadm init does this check.
done_already() {
  local left
  if recorded join.done; then return; fi
  grep -qs '^ok$' "$STATE/check.txt" || return
  left=$(kubectl_check get deployment,service muster-check --ignore-not-found -o name) && [[ -z $left ]]
}

# deployment: prints a Deployment with an ordinary pod, which runs where users' pods run. The image needs no escaping,
# because the spec allows no such characters in its name.
deployment() {
  echo '{"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "muster-check"}, "spec":' \
    '{"selector": {"matchLabels": {"app": "muster-check"}}, "template": {"metadata": {"labels": {"app": "muster-check"}}, "spec":' \
    '{"containers": [{"name": "nginx", "image": "'"$NGINX_IMAGE"'"}]}}}}'
}

fetches() { curl -fsS --noproxy '*' -m 10 "$1" >/dev/null; }

# pages PORT: fetches nginx' page from each node, and prints one line for each, and then ok or failed.
pages() {
  local list node address all=ok
  list=$(kubectl_admin get nodes \
    -o 'jsonpath={range .items[*]}{.metadata.name} {.status.addresses[?(@.type=="InternalIP")].address}{"\n"}{end}')
  [[ $list ]]
  while read -r node address _; do
    if [[ $address == *:* ]]; then address="[$address]"; fi
    if wait_for fetches "http://$address:$1/"; then
      echo "$node http://$address:$1/ ok"
    else
      echo "$node http://$address:$1/ failed"
      all=failed
    fi
  done <<<"$list"
  echo $all
}

run_step() {
  local port
  kubectl_check get deployment muster-check >/dev/null || deployment | kubectl_check create -f -
  kubectl_check get service muster-check >/dev/null ||
    kubectl_check expose deployment muster-check --port=80 --target-port=80 --type=NodePort
  kubectl --kubeconfig "$ADMIN" ${NGINX_NAMESPACE:+--namespace "$NGINX_NAMESPACE"} \
    rollout status deployment muster-check --timeout="${WAIT}s"
  port=$(kubectl_check get service muster-check -o 'jsonpath={.spec.ports[0].nodePort}')
  pages "$port" | atomic_write "$STATE/check.txt"
  while read -r line; do say "$LABEL: $line"; done <"$STATE/check.txt"
  # The output ends with the failed nodes, because gen status shows the last line.
  if grep ' failed$' "$STATE/check.txt" | paste -sd,; then return 1; fi
  kubectl_check delete deployment,service muster-check
}
