# shellcheck shell=bash
step "beginning to look for removed access" "see the output above: $RUN must be writable"

# A removed SSH key must not work for as long as the first boot takes. The step does not wait for an answer, because
# the cluster may not exist yet.
done_already() { [[ -e $RUN/access.asked ]]; }

run_step() {
  drop_removed_access once &
  : >"$RUN/access.asked"
}
