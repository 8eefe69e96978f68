# shellcheck shell=bash
step "restarting the container runtime" "see journalctl -u $RUNTIME_SERVICE"

# may_restart: CRI-O's containers are outside of its unit. Docker ends its containers, so gen has drained the machine.
may_restart() { [[ $RUNTIME != containerd || $(systemctl show -p KillMode "$RUNTIME_SERVICE") == KillMode=process ]]; }

# Only the check of the first boot's step is used. The run_step for containerd would end every container.
restart_runtime() (
  borrow_step "prepare_runtime-$RUNTIME"
  if [[ $RUNTIME == docker ]]; then systemctl reset-failed docker.socket 2>/dev/null || :; fi # it fails with its service
  service_renew "$RUNTIME_SERVICE" "$RUNTIME_CONFIG" "${RUNTIME_MORE[@]}"
  start_runtime
)

run_step() {
  may_restart || fail "a restart would end all containers: $RUNTIME_SERVICE needs KillMode=process"
  restart_runtime
}

undo_step() { if may_restart; then restart_runtime; fi; }
