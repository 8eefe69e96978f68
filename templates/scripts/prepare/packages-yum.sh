# shellcheck shell=bash
step "installing packages with yum" \
  "the package sources must be reachable (system.proxy) and have the spec's packages and versions; see yum list --showduplicates"
shows "$YUM_PROGRESS" "$RUN/packages.out"
advises 'no valid copy was found' "a package key needs another copy: see Package keys in docs/boot/air-gapped.md"
advises ' conflicts with ' "two packages cannot be installed together: take the one that yum names out of packages.extra"
advises 'Ignoring repositories|, skipping$' "$ADVICE" # a source with skip_if_unavailable may be the one that has the package
advises 'No match for argument|No package .* available' \
  "correct its name or version in the spec, as in packages.extra, or add its source to packages.repositories"

WANTED=("${PACKAGES_BASE[@]}" "${PACKAGES_RUNTIME[@]}" "${PACKAGES_KUBERNETES[@]}" "${PACKAGES_EXTRA[@]}")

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
  [[ ! -e $MARK ]] && keys_in_place && keys_fresh || return
  find_missing "${WANTED[@]}"
  if ((${#missing[@]})); then echo "not installed: ${missing[*]}" && return 1; fi
}

run_step() {
  if [[ -e $MARK ]]; then repair; else note_packages; fi
  accept_yum_keys
  # There are few runs of yum, because each reads all package lists. The spec's own packages come last, because they
  # may be names that the others provide.
  install_missing "${PACKAGES_BASE[@]}" "${PACKAGES_RUNTIME[@]}" "${PACKAGES_KUBERNETES[@]}"
  install_missing "${PACKAGES_EXTRA[@]}"
  rm -f "$MARK"
}
