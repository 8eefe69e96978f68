# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "writing the kubelet's configuration" "see the output above"
# shellcheck disable=SC2034 # the runner reads it
tries=3

run_step() {
  back_up "${KUBELET_FILES[@]}"
  name_socket # an earlier undo may not have reached the API
  kubeadm upgrade "${upgrade[@]}" --config "$JOB/upgrade.yaml"
  mark_unedited config.yaml
}

undo_step() { name_socket; }
