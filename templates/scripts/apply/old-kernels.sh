# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "removing old kernels" "see the output above"

# dpkg and rpm remove nothing but what the plan has listed. The machine may have booted one of these kernels since.
run_step() {
  local name names=()
  for name in "${old_kernels[@]}"; do
    [[ $name != *"-$(uname -r)" ]] || fail "$name is of the kernel that runs"
    if [[ $manager == apt ]] || rpm --quiet -q "$name"; then names+=("$name"); fi
  done
  if [[ ! ${names[*]} ]]; then return; fi
  if [[ $manager == yum ]]; then
    unlocked rpm -e "${names[@]}"
  elif [[ -e $MARK ]]; then
    purge "${names[@]}"
  else
    mark_packages
    purge "${names[@]}"
    rm "$MARK"
  fi
}

purge() {
  add_planned "$@"
  DEBIAN_FRONTEND=noninteractive unlocked dpkg --purge "$@"
}
