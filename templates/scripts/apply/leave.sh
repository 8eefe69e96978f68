# shellcheck shell=bash
step "waiting until the cluster has dropped this machine" "run gen remove again"

is_decided() { is_dropped || [[ -e $JOB/orphaned ]]; }

run_step() {
  WAIT=$((WAIT * 2)) wait_for is_decided || :
  is_dropped || fail "the cluster still has this machine"
  stop_for_good
}
