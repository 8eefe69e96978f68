# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "installing packages" "see the output above"
# shellcheck disable=SC2034 # the runner reads it
tries=3

run_step() { mend_and_install "${packages[@]}"; }
