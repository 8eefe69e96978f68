# shellcheck shell=bash
# For the steps that install Debian's packages, or look at them.

# installed NAME[=VERSION] or NAME/RELEASE: checks whether a package is installed. The version may be a pattern, as for apt. A name
# without a version may also be one that another package provides. Only apt knows which version a release has.
installed() {
  local version='*'
  if [[ $1 == */* ]]; then installed "${1%/*}" && ! apt-get -qs install "$1" | grep '^Inst' >/dev/null; return; fi
  if [[ $1 == *=* ]]; then version=${1#*=}; fi
  # shellcheck disable=SC2053 # the right side is a pattern
  [[ $(dpkg-query -W -f '${db:Status-Status} ${Version}' "${1%%=*}" 2>/dev/null) == "installed "$version ]] ||
    dpkg-query -W -f '${db:Status-Status}, ${Provides},\n' | grep '^installed,' | grep -F -e ", $1," -e ", $1 (" >/dev/null
}

# unlocked COMMAND...: runs the command again while another program, such as the daily upgrade, holds a lock. apt
# itself waits only for dpkg's lock.
unlocked() {
  local rc end=$((SECONDS + 2 * WAIT))
  while :; do
    rc=0
    "$@" >"$RUN/packages.out" 2>&1 || rc=$?
    cat "$RUN/packages.out"
    ((rc)) && grep -Eiq 'could not get lock|locked by another process' "$RUN/packages.out" && ((SECONDS < end)) || return $rc
    waiting "another program that holds the lock of the package manager"
    sleep "$POLL"
  done
}

# apt_update [FLAG...]: runs apt-get update. If the clock is not synchronised, the dates of the package lists are not
# checked, only their signatures. A new machine takes any origin and label, and Kubernetes' have the minor version.
apt_update() {
  local flags=("--option=Acquire::AllowReleaseInfoChange::"{Origin,Label}"=true" "$@") rc
  synchronised || flags+=(-o Acquire::Check-Date=false)
  unlocked apt-get -q "${flags[@]}" update && rc=0 || rc=$?
  grep '^[EW]:' "$RUN/packages.out" >"$RUN/sources.out" || :
  return "$rc"
}

# apt_get ARGUMENT...: changes packages. Configuration files that exist stay, because the document may have written them.
apt_get() {
  unlocked apt-get -q -y -o DPkg::Lock::Timeout="$WAIT" -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@"
}

apt_install() { apt_get install "$@"; }

# fetch_lists: fetches the package lists if the machine has none, as one of a baked image. Without them apt-get install
# fails, and apt-get upgrade does nothing. It succeeds in any case, because such a machine may have no package source.
fetch_lists() {
  local mark=lists.started
  if [[ $(find /var/lib/apt/lists -maxdepth 1 -name '*_Packages*' -size +0) ]] && ! recorded "$mark"; then return; fi
  commit "$mark"
  find /var/lib/apt/lists -type f ! -name lock -empty -delete || : # apt would not notice that a power cut has emptied one
  if apt_update -o APT::Update::Error-Mode=any -o Acquire::Retries=0 -o Acquire::http::Timeout=15; then
    sync
    rm "$STATE/$mark"
  else
    say "$LABEL: apt has not got all package lists; going on without them"
  fi
}
