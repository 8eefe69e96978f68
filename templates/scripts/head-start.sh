# shellcheck shell=bash
# Keeps a slow link busy while dpkg works, during the first boot. Nothing here has to succeed: the caller then installs all
# packages in one run of apt, which finds most of the work done, or reports the cause.

# start_containerd_early: runs containerd's step ahead of its turn. A containerd that does not answer is left to that step.
start_containerd_early() {
  trap - ERR
  define_step prepare_runtime-containerd
  WAIT=$((WAIT / 30)) run_step
}

pull_early_images() { pull_together "${EARLY_IMAGES[@]}"; }

# head_start PACKAGE...: installs these packages while those of Kubernetes are downloaded. That download can ignore apt's
# locks, because the installation has its files by then. The pulls of EARLY_IMAGES follow the download. The plan lists such
# images only if no later step can change where images come from, or where they are stored.
head_start() {
  local download pulls='' any_version=(--allow-downgrades --allow-change-held-packages)
  apt_install --download-only "${any_version[@]}" "$@" || return 0
  # On a fast link, the further runs of apt would cost more than they save.
  if grep -q '^Fetched .* in [01]s ' "$RUN/packages.out"; then return; fi
  apt-get -q -y -o Debug::NoLocking=true --download-only "${any_version[@]}" install "${PACKAGES_KUBERNETES[@]}" &
  download=$!
  # Nothing is installed unless all packages fit together. Otherwise a later try could remove one for the sake of another.
  if apt-get -y --simulate "${any_version[@]}" install "$@" "${PACKAGES_KUBERNETES[@]}" &>/dev/null &&
    install_named "$@" && [[ ${EARLY_IMAGES[*]} ]]; then
    start_containerd_early &
    if wait $!; then pulls=yes; fi
  fi
  wait "$download" || :
  if [[ $pulls ]]; then in_background pull_early_images; fi
}
