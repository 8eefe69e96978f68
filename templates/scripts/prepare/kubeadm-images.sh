# shellcheck shell=bash
step "beginning to pull container images" "see the output above: $RUN must be writable"

# kubeadm needs only the images of the static pods, so these are pulled first. Other downloads and kubeadm wait for
# images.lock. kube-proxy and CoreDNS are pulled while kubeadm runs.
done_already() { [[ -e $RUN/pulling ]]; }

pull_all() {
  local image listed first=() later=()
  listed=$(kubeadm config images list --config "$KUBEADM_INIT" 2>/dev/null)
  for image in $listed; do
    if [[ $image == */kube-proxy:* || $image == */coredns:* ]]; then later+=("$image"); else first+=("$image"); fi
  done
  if pull_together "${first[@]}"; then : >"$RUN/images.pulled"; fi
  flock -u 8
  pull_together "${later[@]}"
}

run_step() {
  {
    flock 8
    in_background pull_all
  } 8>"$RUN/images.lock"
  : >"$RUN/pulling"
}
