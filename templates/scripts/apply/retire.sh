# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "keeping Kubernetes from starting again" "see the output above"

# The drop-ins are no kept files, which a boot would take back without asking the cluster. Only keepalived stops now,
# so that the VIP moves while this machine's API server still works.
run_step() {
  local unit
  keep_units "${retired_units[@]}"
  for unit in "${retired_units[@]}"; do
    printf '[Unit]\n# gen remove has taken this machine out of its cluster.\nConditionPathExists=!/\n' | atomic_write "$(held_off "$unit")"
  done
  systemctl daemon-reload
  if [[ " ${retired_units[*]} " == *" keepalived.service "* ]]; then systemctl stop keepalived.service; fi
}

# Without an answer the machine comes back, because the cluster may need it for its quorum.
undo_step() {
  local unit uid=$node_uid
  WAIT=60 wait_for read_node || uid=$node_uid
  if is_dropped; then
    stop_for_good
    return
  fi
  for unit in "${retired_units[@]}"; do
    rm -f "$(held_off "$unit")"
    rmdir "/etc/systemd/system/$unit.d" 2>/dev/null || :
  done
  systemctl daemon-reload
  undo_units
  if [[ ! $uid ]]; then restart_service kubelet.service; fi # it makes its Node again, by which gen reaches the machine
}
