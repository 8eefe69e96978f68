# shellcheck shell=bash
step "restarting containerd" "see journalctl -u $RUNTIME_SERVICE"

spares_containers() { [[ $(systemctl show -p KillMode "$RUNTIME_SERVICE") == KillMode=process ]]; }

# Only the check of the first boot's step is used. Its run_step would end every container.
restart_runtime() (
  define_step prepare_runtime-containerd
  service_renew "$RUNTIME_SERVICE" "$RUNTIME_CONFIG"
  start_runtime
)

run_step() {
  spares_containers || fail "a restart would end all containers: $RUNTIME_SERVICE needs KillMode=process"
  restart_runtime
}

undo_step() { if spares_containers; then restart_runtime; fi; }
