# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "holding and releasing packages" "see the output above"

hold_pinned() (
  borrow_step "prepare_holds-$manager"
  renew_holds
)

run_step() { hold_pinned; }

undo_step() { hold_pinned; }
