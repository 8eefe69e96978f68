# shellcheck shell=bash
step "beginning to pull the CNI plugin's images" "see the output above: $RUN must be writable"

done_already() { [[ -L $RUN/cni-images ]]; }

list_images() {
  local file
  for file in "${MANIFESTS[@]}"; do host_network_images <"$file"; done
}

pull_all() {
  flock "$RUN/images.lock" true
  save_cni_images list_images
  pull_cni_images
}

run_step() { start_cni_pulls pull_all; }
