# shellcheck shell=bash
# Installs the system's updates, for gen apply -patch and for packages.upgrade.

update_with_apt() (
  borrow_step prepare_packages-apt
  export UCF_FORCE_CONFFOLD=1
  if [[ -e $MARK || $(dpkg --audit) ]]; then
    mark_packages
    # shellcheck disable=SC2046 # a list of names
    add_planned $(repairable) # the plan of gen apply -patch has said that these packages are finished first
    or_with_updates run_step
  fi
  stay_in_release_apt
  mark_packages
  apt_get "${APT_UPGRADE[@]}" --no-remove
  sync
  rm "$MARK"
  if [[ ! ${new_kubelet:-} ]]; then apt-get clean; fi
)

update_with_yum() (
  borrow_step prepare_packages-yum
  if [[ -e $MARK ]]; then or_with_updates finish_rpm; fi
  note_packages
  yum_upgrade
  keep_configuration
  sync
  rm "$MARK"
  if [[ ! ${new_kubelet:-} ]]; then yum clean packages; fi
)

finish_rpm() {
  keep_configuration
  repair
}

# keep_configuration [SINCE]: rpm moves an edited file away, unless its package calls it noreplace.
# shellcheck disable=SC2120 # the first boot names a file
keep_configuration() {
  local saved
  while read -r saved; do
    if [[ ! -e ${saved%.*} ]]; then continue; fi
    mv -fT "${saved%.*}" "${saved%.*}.rpmnew"
    mv -fT "$saved" "${saved%.*}"
  done < <(own_copies rpmsave "${1:-$MARK}")
}

# stay_in_release_apt: the sources may have changed since the plan.
stay_in_release_apt() {
  local other
  other=$(other_release_apt)
  [[ ! $other ]] || fail "the package sources have another release of the system: $other"
}

# yum_upgrade [FLAG...]: heeds excludes, and removes no package.
# shellcheck disable=SC2120 # the download has flags
yum_upgrade() {
  local found names kept
  found=$(yum_updates)
  [[ ! $(other_release_yum "$found") ]] || fail "the package sources have another release of the system"
  found=$(yum_verdicts "$found")
  mapfile -t names < <(awk '$1 == "update" { print $2 }' <<<"$found")
  mapfile -t kept < <(sed -n 's/^kept /--exclude=/p' <<<"$found")
  if [[ ${names[*]} ]]; then unlocked yum_noting_plan "${YUM_CAREFUL[@]}" "${kept[@]}" upgrade "$@" "${names[@]}"; fi
}

# or_with_updates COMMAND...: the command finishes an installation. A package's script may fail until an update mends
# it, so the command gets a second try after the updates. A command before || would ignore set -e.
or_with_updates() {
  "$@" &
  if wait $!; then return; fi
  # shellcheck disable=SC2154 # the caller has the variable
  if [[ $manager == yum ]]; then
    yum_upgrade
  else
    [[ $(dpkg --audit) ]] || return 1
    stay_in_release_apt
    DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 UCF_FORCE_CONFFOLD=1 apt_get "${APT_UPGRADE[@]}" --no-remove --fix-broken
  fi
  "$@"
}
