# shellcheck shell=bash
step "finishing" "see the output above: $STATE and /etc must be writable"
# gen status shows the label of this step, because it is the last one.
if [[ -e $STATE/check.txt ]]; then LABEL+=", nginx answers on all nodes"; fi

done_already() { [[ -e $STATE/done ]]; }

run_step() {
  local result="$NODE_NAME ($ROLE) is in cluster $CLUSTER" details=", Kubernetes $KUBERNETES_VERSION"
  if ! in_container; then details+=", $(cut -d. -f1 /proc/uptime) s after its last start"; fi # a container shows the host's uptime
  if [[ $DRY_RUN == true ]]; then
    result="$NODE_NAME is prepared and joins nothing: kubernetes.dryRun is set" details=
    if recorded init.done; then result="$NODE_NAME: the dry run of kubeadm succeeded, and changed nothing"; fi
  fi
  status "$result" # the login screen keeps it, and the details get old
  sync "$ISSUE" "${ISSUE%/*}" 2>/dev/null
  commit "done" "$result$details"
  say "$result$details"
}
