# shellcheck shell=bash
step "beginning to download the CNI plugin's chart and images" "see the output above: $RUN must be writable"

done_already() { [[ -L $RUN/cni-images ]]; }

# list_images: the last add-on of the network is the plugin's chart. Helm's errors may quote a value, so they are
# dropped. An operator's chart does not list the images that the operator starts.
list_images() {
  local i=$((ADDONS_OF_NETWORK - 1)) image
  helm_template "$i" "${ADDON_FILES[i]}" --no-hooks 2>/dev/null | host_network_images
  for image in "${OPERATOR_IMAGES[@]}"; do echo "$image"; done
}

# pull_all: the steps that install charts wait for charts.lock, because they would download to the same files.
pull_all() {
  local i
  flock "$RUN/images.lock" true
  (
    flock 7
    get_helm
    for ((i = 0; i < ADDONS_OF_NETWORK; i++)); do get_addon "$i"; done
  ) 7>"$RUN/charts.lock"
  save_cni_images list_images
  pull_cni_images
}

run_step() { start_cni_pulls pull_all; }
