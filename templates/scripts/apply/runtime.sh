# shellcheck shell=bash
step "restarting the container runtime" "see journalctl -u $RUNTIME_SERVICE"

# may_restart: CRI-O's containers are outside of its unit. Docker ends its containers, so gen has drained the machine.
may_restart() { [[ $RUNTIME != containerd || $(systemctl show -p KillMode "$RUNTIME_SERVICE") == KillMode=process ]]; }

run_step() {
  may_restart || fail "a restart would end all containers: $RUNTIME_SERVICE needs KillMode=process"
  restart_runtime
}

undo_step() { if may_restart; then restart_runtime; fi; }
