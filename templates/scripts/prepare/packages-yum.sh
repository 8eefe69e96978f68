# shellcheck shell=bash
step "installing packages with yum" \
  "the package sources must be reachable (system.proxy) and hold the versions that the spec asks for; see yum list --showduplicates"
shows "$YUM_PROGRESS"

WANTED=("${PACKAGES_BASE[@]}" "${PACKAGES_RUNTIME[@]}" "${PACKAGES_KUBERNETES[@]}" "${PACKAGES_EXTRA[@]}")

# find_missing PACKAGE...: sets $missing to the packages that are not installed. A package may be written in any form
# that yum install accepts: a name, also with version, release, epoch or architecture, a pattern of these
# (buildPkgRefDict in yum 3.4.3), or a name or file that a package provides.
find_missing() {
  local name epoch version release arch form forms=() others=() answer
  while read -r _ name epoch version release arch; do
    for form in "$name" "$name-$version" "$name-$version-$release" "$name-$epoch:$version" "$name-$epoch:$version-$release"; do
      forms+=("$form" "$form.$arch" "$epoch:$form.$arch")
    done
  done < <(known_packages)
  missing=()
  for name; do
    # shellcheck disable=SC2053 # the right side is a pattern
    for form in "${forms[@]}"; do if [[ $form == $name ]]; then continue 2; fi; done
    others+=("$name")
  done
  if ((${#others[@]} == 0)); then return; fi
  # One call for all, because each takes a while. It says "no package provides NAME", "file NAME is not owned by any
  # package" or "file NAME: No such file or directory".
  answer=$(rpm -q --whatprovides "${others[@]}" 2>&1)$'\n' || :
  for name in "${others[@]}"; do
    if [[ $answer == *" provides $name"$'\n'* || $answer == *"file $name"[\ :]* ]]; then missing+=("$name"); fi
  done
}

# install_missing PACKAGE...: yum install of yum 3 also succeeds if no source has a package, or if a newer version is
# installed (installPkgs in 3.4.3). So yum downgrade follows. It installs the older version, and fails if no source has
# the package.
install_missing() {
  local missing
  find_missing "$@"
  if ((${#missing[@]} == 0)); then return; fi
  run_yum install "${missing[@]}"
  find_missing "${missing[@]}"
  if ((${#missing[@]})); then run_yum downgrade "${missing[@]}"; fi
}

done_already() {
  local missing
  [[ ! -e $MARK ]] && keys_in_place || return
  find_missing "${WANTED[@]}"
  if ((${#missing[@]})); then echo "not installed: ${missing[*]}" && return 1; fi
}

run_step() {
  if [[ -e $MARK ]]; then repair; else note_packages; fi
  accept_yum_keys
  rpm --import "${KEY_FILES[@]}" || : # or else yum imports them, which takes longer
  # There are few runs of yum, because each reads all package lists. The spec's own packages come last, because they
  # may be names that the others provide.
  install_missing "${PACKAGES_BASE[@]}" "${PACKAGES_RUNTIME[@]}" "${PACKAGES_KUBERNETES[@]}"
  install_missing "${PACKAGES_EXTRA[@]}"
  rm -f "$MARK"
}
