# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "restarting cri-dockerd" "see journalctl -u $cri_dockerd"

# The containers are Docker's, and keep running.
run_step() { restart_service "$cri_dockerd"; }

undo_step() { restart_service "$cri_dockerd"; }
