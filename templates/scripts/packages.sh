# shellcheck shell=bash
# For apt and yum. Other programs install packages too, such as a cloud's agent. Muster waits for their locks, and repairs
# only the packages that its own runs have changed.

# $MARK exists while Muster changes packages. If it exists at the start of a step, the last run was interrupted or has failed.
# $PLANNED lists the packages that those runs were about to change. Earlier releases wrote no such list.
MARK=$STATE/packages.started PLANNED=$STATE/packages.planned

# mark_packages [TEXT]: writes $MARK. The list of an unfinished run is kept.
# shellcheck disable=SC2120 # yum's steps pass a text
mark_packages() {
  if [[ ! -e $MARK ]]; then atomic_write "$PLANNED" </dev/null; fi
  commit "${MARK##*/}" "${1:-}"
}

# add_planned WORD...: adds names and versions of packages to $PLANNED.
add_planned() {
  if [[ ! -e $PLANNED ]]; then return; fi
  printf '%s\n' "$@" | tee -a "$PLANNED" >/dev/null
  sync "$PLANNED" 2>/dev/null
}

# planned WORD: checks whether Muster's run may have changed a package with this name or version.
planned() { [[ ! -e $PLANNED ]] || grep -qxF -- "$1" "$PLANNED"; }

# unlocked COMMAND...: runs the command again while another installer, such as the daily upgrade, is in its way. apt itself
# waits only for dpkg's lock, and dnf only for another dnf, which then deletes the packages that were downloaded.
unlocked() {
  local rc end=$((SECONDS + 2 * WAIT)) busy='could not get lock|locked by another process|transaction lock.*(temporarily|in progress)'
  busy+='|waiting for process with pid|no such file or directory: ./var/cache/dnf/'
  while :; do
    rc=0
    "$@" >"$RUN/packages.out" 2>&1 || rc=$?
    cat "$RUN/packages.out"
    ((rc)) && grep -Eiq "$busy" "$RUN/packages.out" && ((SECONDS < end)) || return $rc
    waiting "another program that holds the lock of the package manager"
    sleep "$POLL"
  done
}
