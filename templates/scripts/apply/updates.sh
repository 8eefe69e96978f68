# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "installing the system's updates" "see the output above"
advises 'dpkg: error processing|scriptlet failed' \
  "mend the cause on the machine, or wait for an update that does, or name a version that works in packages.extra; then run -patch again"
# shellcheck disable=SC2034 # the runner reads it
tries=3

update_with_apt() (
  borrow_step prepare_packages-apt
  export UCF_FORCE_CONFFOLD=1
  if [[ -e $MARK || $(dpkg --audit) ]]; then
    commit "${MARK##*/}"
    or_with_updates run_step
  fi
  stay_in_release_apt
  commit "${MARK##*/}"
  apt_get "${APT_UPGRADE[@]}" --no-remove
  sync
  rm "$MARK"
  if [[ ! $new_kubelet ]]; then apt-get clean; fi
)

update_with_yum() (
  borrow_step prepare_packages-yum
  if [[ -e $MARK ]]; then or_with_updates finish_rpm; fi
  note_packages
  yum_upgrade
  keep_configuration
  sync
  rm "$MARK"
  if [[ ! $new_kubelet ]]; then yum clean packages; fi
)

finish_rpm() {
  keep_configuration
  repair
}

# keep_configuration: rpm moves an edited file away, unless its package calls it noreplace.
keep_configuration() {
  local saved
  while read -r saved; do
    if [[ ! -e ${saved%.*} ]]; then continue; fi
    mv -fT "${saved%.*}" "${saved%.*}.rpmnew"
    mv -fT "$saved" "${saved%.*}"
  done < <(find /etc -name '*.rpmsave' -cnewer "$STATE/packages.started")
}

# note_interruption: what was unpacked before a power cut is set up only now, so this boot has not had it. reboot_due
# reads the time at which that installation began.
note_interruption() {
  if [[ -e $STATE/packages.started && ! -e $RUN/updates.began ]]; then touch -r "$STATE/packages.started" "$RUN/updates.began"; fi
}

run_step() {
  note_interruption
  "update_with_$manager"
}

# Updates cannot be undone, but no package stays half installed, unless its own script fails. That alone does not make
# the machine unhealthy.
undo_step() {
  if [[ ! -e $STATE/packages.started ]]; then return; fi
  note_interruption
  if [[ $manager == yum ]]; then keep_configuration; fi
  finish_packages &
  wait $! || echo "the installation of packages is still unfinished" >>"$APPLY/log"
}
