# shellcheck shell=bash
step "beginning to pull container images" "see the output above: $RUN must be writable"

# A worker pulls its images while it waits for kubeadm init.
done_already() { [[ -e $RUN/pulling ]]; }

# asked_images: fails while no control plane answers, or the list is still empty. A worker that has joined meanwhile has
# no grant any more.
asked_images() {
  if [[ ! -e $GRANT ]]; then return; fi
  if ask images '{}' "$RUN/images"; then [[ -s $RUN/images ]]; else [[ $code != 000 ]]; fi
}

# pull_all: the CNI plugin's version is not in a worker's boot config, so the rendezvous lists its images.
pull_all() {
  local code message images
  pull_together "${NEEDED_IMAGES[@]}" || :
  if wait_for asked_images && [[ -s $RUN/images ]]; then
    mapfile -t images <"$RUN/images"
    pull_together "${images[@]}"
  else
    echo "muster: $LABEL: the images of the CNI plugin are left to the kubelet${message:+: $message}"
  fi
}

run_step() {
  in_background pull_all
  : >"$RUN/pulling"
}
