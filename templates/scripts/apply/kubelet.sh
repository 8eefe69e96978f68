# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "restarting the kubelet" "see journalctl -u kubelet"

heartbeat() { as_node -n kube-node-lease get lease "$node" -o 'jsonpath={.spec.renewTime}'; }

# beats: a Node stays Ready for most of a minute without its kubelet, and a kubelet may end soon after its first
# heartbeat. So one process has to renew the Lease twice.
beats() {
  local now process
  now=$(heartbeat) || return
  process=$(systemctl show -p MainPID kubelet.service)
  if [[ $process != "$last_process" ]]; then count=0; elif [[ $now != "$last_beat" ]]; then count=$((count + 1)); fi
  last_process=$process last_beat=$now
  ((count >= 2))
}

restart_kubelet() {
  local count=0 last_process last_beat
  systemctl daemon-reload
  last_beat=$(heartbeat) || :
  restart_service kubelet.service
  last_process=$(systemctl show -p MainPID kubelet.service)
  if wait_for beats; then return; fi
  journalctl -u kubelet -n 300 -o cat | grep -E 'command failed|Failed to start' | tail -n 1 || :
  echo "the kubelet does not keep running"
  return 1
}

run_step() {
  local file
  if [[ $new_kubelet ]]; then
    back_up "$(command -v kubelet)" "$(command -v kubectl)"
    install_program kubelet "${kubelet_packages[@]}"
    for file in "$STAGED$BIN_DIR"/{kubectl,crictl}; do
      if [[ -e $file ]]; then install_file "$file" "${file#"$STAGED"}"; fi
    done
  fi
  restart_kubelet
}

undo_step() { restart_kubelet; }
