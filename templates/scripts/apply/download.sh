# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "downloading" "this machine must reach its package sources and registries, and they must have what gen list names"
advises 'no valid copy was found' "a package key needs another copy: see Package keys in docs/boot/air-gapped.md"
advises 'would evict pods' "make room in /var, or make the disk larger"
# shellcheck disable=SC2034 # the runner reads it
tries=3

# finish_dpkg: apt repairs a package that a power cut has left half unpacked with its newest version. The present binaries
# come back at the end of this job, so that the job that replaces them can be undone. A package whose script fails may
# need what this job downloads.
finish_dpkg() {
  back_up "$(command -v kubeadm)" "$(command -v kubelet)" "$(command -v kubectl)"
  if [[ $RUNTIME == crio ]]; then keep_crio; fi
  run_step &
  wait $! || [[ $(dpkg --audit) ]]
}

# refuse_broken_packages: fails if another program has left a package that dpkg has failed at, or cannot configure. It runs
# no package's script, which may restart the runtime of a machine that is not drained. apt-get waits for a running installer.
refuse_broken_packages() {
  if [[ ! $(foreign_unfinished) ]]; then return; fi
  if unlocked apt-get -q check && [[ $(dpkg-query -W -f '${db:Status-Status}\n') != *half-* ]]; then return; fi
  fail_unfinished "$(foreign_unfinished)"
}

download_packages() (
  borrow_step "prepare_packages-$manager"
  back_up "${KEY_FILES[@]}"
  "download_with_$manager" "$@"
)

# download_with_apt PACKAGE...: if apt has earlier lists, it only warns of a key that it refuses.
download_with_apt() {
  accept_keys
  refuse_broken_packages
  if [[ -e $MARK ]]; then finish_dpkg; fi
  forget_other_minor /var/lib/apt/lists "$@"
  apt_update || name_refused_keys "$RUN/sources.out"
  removes_only_the_runtime "$@"
  if apt_install --download-only --allow-downgrades --allow-change-held-packages "$@"; then return; fi
  cat "$RUN/sources.out" # a source may be the reason
  name_refused_keys "$RUN/sources.out" || :
  return 1
}

# download_with_yum PACKAGE...: without keepcache, dnf would delete the kubelet's package when it has installed kubeadm.
download_with_yum() {
  accept_yum_keys
  yum clean expire-cache
  if unlocked yum -y --setopt=obsoletes=0 --setopt=keepcache=1 "$(no_excludes)" install --downloadonly "$@"; then return; fi
  name_refused_keys "$log" || :
  return 1
}

# download_updates: a source that fails holds up no other one, and the plan has named it. What an interrupted package
# manager has left is repaired after the drain.
download_updates() (
  borrow_step "prepare_packages-$manager"
  if [[ $manager == apt ]]; then refuse_broken_packages; fi
  if [[ -e $MARK ]]; then exit 0; fi
  if [[ $(expiring_keys) ]] || ! keys_in_place; then
    back_up "${KEY_FILES[@]}"
    if [[ $manager == yum ]]; then accept_yum_keys; else accept_keys; fi
  fi
  if [[ $manager == yum ]]; then
    yum clean expire-cache
    yum_upgrade --setopt=keepcache=1 --downloadonly
  else
    apt_update || :
    if [[ ! $(dpkg --audit) ]]; then apt_upgrade --download-only; fi
  fi
)

# first_boot STEP: runs a step of the first boot. job.conf has given the binaries paths in $STAGED.
# shellcheck disable=SC2317 # the step images calls it
first_boot() (
  keep_layers() { :; }
  borrow_step "$1"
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

# attempt COMMAND...: goes on after a gap, so that one run names all.
attempt() {
  within_room "$@"
  if [[ $outcome == full ]]; then give_room_back; fi
  if [[ $outcome != "done" ]]; then incomplete=1; fi
  stop_if_full
}

# give_room_back: does not wait for the undo, because the kubelet looks at the disk every ten seconds.
give_room_back() {
  rm -rf "$STAGED" "$STATE"/images/*.tar*
  if [[ $manager == yum ]]; then yum clean packages || :; elif [[ $manager ]]; then unlocked apt-get clean || :; fi
  if [[ -s $JOB/images.before ]]; then drop_pulls; fi
  : >"$JOB/full"
}

stop_if_full() { [[ ! -e $JOB/full ]] || fail "the download was stopped at $disk_floor free MiB, or the kubelet would evict pods"; }

run_step() {
  local i incomplete=0
  stop_if_full
  if ((${#packages[@]})); then attempt download_packages "${packages[@]}"; fi
  if [[ $patches ]]; then attempt download_updates; fi
  if ((${#BINARY_PATHS[@]})); then STATE=$STAGED attempt first_boot prepare_binaries; fi
  for i in "${!urls[@]}"; do attempt fetch "${urls[i]}" "${url_digests[i]}" "$STAGED/${url_digests[i]}" 600; done
  attempt first_boot prepare_images
  if [[ $RUNTIME == containerd && ${images[*]} ]]; then note_images; fi
  for i in "${!images[@]}"; do attempt pull "$i"; done
  return $incomplete
}

own_ctr() { ctr --address "${CRI_SOCKET#unix://}" -n k8s.io "$@"; }

note_images() {
  local names
  if [[ -e $JOB/images.before ]]; then return; fi
  names=$(own_ctr images ls -q && own_ctr leases ls -q)
  commit apply/job/images.before "$names"
}

# is_new NAME: nothing is new if the list cannot be read, for which grep exits with 2.
is_new() {
  local status=0
  grep -qxF -- "$1" "$JOB/images.before" || status=$?
  ((status == 1))
}

# drop_pulls: removes the names that this job's pulls have made, and the leases of unfinished pulls, so that containerd
# deletes their layers. An image that was there under another name keeps it; the CRI's RemoveImage would take all names.
drop_pulls() {
  local list name digest pulled=""
  list=$(own_ctr images ls)
  while read -r name _ digest _; do
    if [[ " ${images[*]} " == *" $name "* ]] && is_new "$name"; then pulled+=" $digest "; fi
  done <<<"$list"
  while read -r name _ digest _; do
    if [[ $pulled == *" $digest "* ]] && is_new "$name"; then own_ctr images rm --sync "$name"; fi
  done <<<"$list"
  list=$(own_ctr leases ls -q 'labels."containerd.io/gc.expire"')
  for name in $list; do
    if is_new "$name"; then own_ctr leases rm --sync "$name" || :; fi # a pull of the kubelet may just have ended
  done
}

# Neither apt nor containerd syncs what it downloads, or notices that a power cut has emptied it.
undo_step() {
  if ! recorded apply/job/interrupted; then return; fi
  if [[ $manager == apt ]]; then find /var/lib/apt/lists -type f ! -name lock -empty -delete; fi
  if [[ ! -s $JOB/images.before ]]; then return; fi
  wait_for own_ctr version
  drop_pulls
}
