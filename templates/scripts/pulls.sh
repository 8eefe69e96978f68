# shellcheck shell=bash
# For the steps that pull container images in the background. A failure is only reported, because kubeadm and the
# kubelet pull what is missing. After a power cut, the runtime's step repairs the images.

# pull_missing IMAGE: prefers crictl, which also supports runtimes with an older version of the CRI.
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

# pull_one IMAGE: reports the result. Each pull gets its own $RUN, where cri stores the runtime's response. The lock
# lets it wait for an earlier pull of the same image.
pull_one() {
  exec 6>"$RUN/pull-${1//\//_}.lock"
  flock 6
  local output RUN=$RUN/pull.$BASHPID
  mkdir -p "$RUN"
  if output=$(pull_missing "$1" 2>&1 || exit); then
    echo "muster: $LABEL: the machine has $1"
    return
  fi
  say "$LABEL: $1 is left to kubeadm and the kubelet: $(tail -n 1 <<<"$output" | tr -cd ' -~')" 3>&1
  return 1
}

# pull_together IMAGE...: pulls in parallel, so that one image is downloaded while another is unpacked. It fails if one
# pull has failed.
pull_together() {
  local image pid pids=() rc=0
  for image; do
    pull_one "$image" &
    pids+=($!)
  done
  for pid in "${pids[@]}"; do wait "$pid" || rc=1; done
  return $rc
}

# in_background FUNCTION: the function continues after the phase has ended, so its output goes directly to the journal.
# Like a step, it ends at the first command that fails.
in_background() {
  (
    trap - ERR
    exec 3>&-
    "$1" 2>&1 | logger -t muster
  ) &
}
