# shellcheck shell=bash
step "beginning to pull container images" "see the output above: $RUN must be writable"

# The images come while the machine waits for kubeadm init. Nothing waits for them, and a failure is only reported,
# because kubeadm and the kubelet pull what is missing. After a power cut the runtime's steps repair what was pulled.
done_already() { [[ -e $RUN/pulling ]]; }

# pull_missing IMAGE: prefers crictl, which also knows runtimes with an older version of the CRI.
pull_missing() {
  if [[ $RUNTIME == docker ]]; then
    docker image inspect "$1" &>/dev/null || docker --config /var/lib/kubelet pull "$1"
  elif command -v crictl >/dev/null; then
    local crictl=(crictl --runtime-endpoint "unix://${CRI_SOCKET#unix://}")
    "${crictl[@]}" inspecti "$1" &>/dev/null || "${crictl[@]}" pull "$1"
  else
    cri ImageStatus "$1" || cri_pull "$1"
  fi
}

pull_each() {
  local image output
  for image; do
    if output=$(pull_missing "$image" 2>&1 || exit); then
      echo "muster: $LABEL: the machine has $image"
    else
      say "$LABEL: $image is left to kubeadm and the kubelet: $(tail -n 1 <<<"$output" | tr -cd ' -~')" 3>&1
    fi
  done
}

# asked_images: fails while no control plane answers. A worker that has joined meanwhile has no grant any more.
asked_images() { [[ ! -e $GRANT ]] || ask images '{}' "$RUN/images" || [[ $code != 000 ]]; }

# pull_network: flannel's version is not in a worker's boot config, so the rendezvous names its images.
pull_network() {
  local code message images
  if wait_for asked_images && [[ -e $RUN/images ]]; then
    mapfile -t images <"$RUN/images"
    pull_each "${images[@]}"
  else
    echo "muster: $LABEL: the images of the CNI plugin are left to the kubelet${message:+: $message}"
  fi
}

# pull_all: goes on after the phase has ended, so it writes to the journal by itself.
pull_all() {
  {
    pull_each "${NEEDED_IMAGES[@]}"
    if [[ $ROLE == worker ]]; then pull_network; fi
  } | logger -t muster
}

run_step() {
  (exec 3>&- && pull_all) &
  : >"$RUN/pulling"
}
