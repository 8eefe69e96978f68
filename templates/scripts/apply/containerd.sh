# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "installing containerd" "see the output above, and journalctl -u $RUNTIME_SERVICE"

# present_packages: prints the old packages that are installed, with their versions, as their manager takes them.
present_packages() {
  if [[ $manager == yum ]]; then
    { rpm -q --qf 'installed %{NAME}-%{VERSION}-%{RELEASE}\n' "${old_runtime[@]}" || :; }
  else
    { dpkg-query -W -f '${db:Status-Status} ${Package}=${Version}\n' "${old_runtime[@]}" 2>/dev/null || :; }
  fi | sed -n 's/^installed //p'
}

# stop_containerd: one major version cannot talk to the shims of another, so none may stay.
stop_containerd() {
  end_containers
  systemctl kill --signal=KILL "$RUNTIME_SERVICE" 2>/dev/null || :
  systemctl stop "$RUNTIME_SERVICE" || :
}

# start_containerd: a package that was removed may have masked the unit.
start_containerd() {
  systemctl unmask "$RUNTIME_SERVICE"
  systemctl daemon-reload
  restart_runtime
  restart_service kubelet.service
}

# replace_packages PACKAGE...: after an undo the package manager may believe that it has them.
replace_packages() (
  borrow_step "prepare_packages-$manager"
  if [[ $manager == yum ]]; then
    note_packages && install_missing "$@" && run_yum reinstall "$@" || exit
  else
    removes_only_the_runtime "$@" && mark_packages || exit
    apt_install --reinstall --allow-downgrades --allow-change-held-packages "$@" && sync || exit
  fi
  rm "$MARK"
)

# No source may have the old packages any more, so their files are kept too.
run_step() {
  local old
  mend_and_install
  mapfile -t old < <(present_packages)
  keep_files_of "${old[@]%=*}"
  commit apply/job/containerd.before "${old[*]}"
  stop_containerd
  replace_packages "${containerd_packages[@]}"
  start_containerd
}

undo_step() {
  local old
  if [[ ! -e $JOB/containerd.before ]]; then return; fi
  read -ra old <"$JOB/containerd.before"
  if recorded apply/job/interrupted; then wait_for healthy || :; fi # the network is up by then
  stop_containerd
  if [[ -e $STATE/packages.started ]]; then install_packages & wait $! || :; fi
  replace_packages "${old[@]}" || echo "${old[*]} cannot be installed again, so only their files are back"
  put_back
  start_containerd
}
