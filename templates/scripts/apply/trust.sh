# shellcheck shell=bash
step "trusting the spec's CAs" "see the output above"

run_step() { renew_trust; }

undo_step() { renew_trust; }
