# shellcheck shell=bash
step "setting the modes and owners of the CIS benchmark" "see the output above, which is that of $HARDENING_SCRIPT"

# The kubelet's unit runs the same script, and ignores a failure. This step reports it.
done_already() { [[ -e $RUN/hardened ]]; }

run_step() {
  /bin/bash "$HARDENING_SCRIPT" "$ROLE"
  : >"$RUN/hardened"
}
