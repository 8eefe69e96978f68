# shellcheck shell=bash
step "looking for removed access" "see the output above, and journalctl -u muster-rendezvous"

# A worker does this in the step worker, while it still has its grant.
done_already() { [[ -e $RUN/access.done ]]; }

run_step() {
  drop_removed_access wait
  : >"$RUN/access.done"
}
