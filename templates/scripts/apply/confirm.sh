# shellcheck shell=bash
step "waiting for gen" "the change has cut the machine off or keeps new pods from starting, or gen was stopped"

# Only gen can tell that the machine is still reached from outside. It does so through a new pod and a new connection.
run_step() {
  wait_for is_decided || fail "gen has not confirmed the change within $WAIT s"
  [[ -e $JOB/confirmed ]] || fail "the run of this job has ended without confirming it"
}

is_decided() { [[ -e $JOB/confirmed || -e $JOB/orphaned ]]; }
