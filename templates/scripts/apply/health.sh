# shellcheck shell=bash
step "checking the machine" "see journalctl -u kubelet -u $RUNTIME_SERVICE"

run_step() { await_health; }
