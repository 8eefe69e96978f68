# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "downloading" "this machine must reach its package sources and registries, and they must have what gen list names"
# shellcheck disable=SC2034 # the runner reads it
tries=3

download_packages() (
  define_step "prepare_packages-$manager"
  accept_keys
  if [[ $manager == apt ]]; then
    if [[ -e $MARK ]]; then run_step; fi # it repairs what a power cut has left, and installs nothing new
    apt_update || drop_expired_keys "$RUN/packages.out"
    apt_install --download-only --no-remove --allow-downgrades --allow-change-held-packages "$@"
  else
    yum clean expire-cache
    yum -y --setopt=obsoletes=0 --disableexcludes=all --downloadonly install "$@"
  fi
)

# first_boot STEP: runs a step of the first boot. job.conf has given the binaries paths in $STAGED.
# shellcheck disable=SC2317 # the step images calls it
first_boot() (
  keep_layers() { :; }
  define_step "$1"
  run_step
)

# pull INDEX: the runtime still has the old logins, so the new ones are tried too.
pull() {
  local request
  if [[ $RUNTIME == docker ]]; then
    docker image inspect "${images[$1]}" &>/dev/null || docker --config /var/lib/kubelet pull "${images[$1]}"
    return
  fi
  if cri_send ImageStatus <"$JOB/images/$1/0"; then return; fi
  for request in "$JOB/images/$1/"*; do
    if cri_send PullImage <"$request"; then return; fi
  done
  echo "${images[$1]} cannot be pulled: $(sed -n 's/^grpc-message: //p' "$RUN/headers")"
  return 1
}

run_step() {
  local i gaps=0
  if ((${#packages[@]})); then download_packages "${packages[@]}"; fi
  if ((${#BINARY_PATHS[@]})); then STATE=$STAGED first_boot prepare_binaries; fi
  for i in "${!urls[@]}"; do fetch "${urls[i]}" "${url_digests[i]}" "$STAGED/${url_digests[i]}" 600; done
  first_boot prepare_images
  for i in "${!images[@]}"; do pull "$i" || gaps=1; done
  return $gaps
}
