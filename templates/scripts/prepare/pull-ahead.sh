# shellcheck shell=bash
step "beginning to pull container images" "see the output above: $RUN must be writable"

# The images come while the machine waits for kubeadm init. Nothing waits for them, and a failure does not count,
# because kubeadm and the kubelet pull what is missing. After a power cut the runtime's steps repair what was pulled.
done_already() { [[ -e $RUN/pulling ]]; }

pull_missing() {
  if [[ $RUNTIME == docker ]]; then
    docker image inspect "$1" || docker --config /var/lib/kubelet pull "$1"
  else
    local crictl=(crictl --runtime-endpoint "unix://${CRI_SOCKET#unix://}")
    "${crictl[@]}" inspecti "$1" || "${crictl[@]}" pull "$1"
  fi
}

run_step() {
  local image
  for image in "${NEEDED_IMAGES[@]}"; do pull_missing "$image" || :; done &>/dev/null 3>&- &
  : >"$RUN/pulling"
}
