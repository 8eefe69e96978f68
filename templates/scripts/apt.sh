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

# unfinished: prints the packages that dpkg has begun to install or remove. repairable adds those that wait for triggers.
unfinished() { dpkg-query -W -f '${db:Status-Status} ${Package}\n' | sed -nE 's/^(half-[a-z]+|unpacked) //p'; }
repairable() { dpkg-query -W -f '${db:Status-Status} ${Package}\n' | sed -nE 's/^(half-[a-z]+|unpacked|triggers-[a-z]+) //p'; }

# foreign_unfinished: prints the unfinished packages that no unfinished run of Muster has changed.
# shellcheck disable=SC2153 # packages.sh sets MARK
foreign_unfinished() {
  local name
  for name in $(unfinished); do [[ -e $MARK ]] && planned "$name" || echo "$name"; done
}

# fail_unfinished NAMES: fails with the names and the fix, unless there are no names.
fail_unfinished() {
  if [[ ! $1 ]]; then return; fi
  echo "dpkg has not finished ${1//$'\n'/, }: fix the cause, and run dpkg --configure -a, apt-get install --reinstall, or dpkg -i;" \
    "apt-get --fix-broken install adds missing dependencies, but removes a package that cannot get them"
  return 1
}

# configure_unfinished: fails if another program's package stays unfinished. apt could remove it, or break those that need it.
configure_unfinished() {
  DEBIAN_FRONTEND=noninteractive unlocked dpkg --force-confdef --force-confold --configure -a || :
  fail_unfinished "$(foreign_unfinished)"
}

# index_rules: prints the flags that decide which indexes apt accepts, for a plan and its run. Dates are checked only if the
# clock is synchronised. A new machine takes any origin and label, and Kubernetes' have the minor version.
index_rules() {
  echo --option=Acquire::AllowReleaseInfoChange::{Origin,Label}=true
  synchronised || echo --option=Acquire::Check-Date=false
}

# apt_update [FLAG...]: runs apt-get update, and saves its errors.
apt_update() {
  local rc=0
  # shellcheck disable=SC2046 # a list of flags
  unlocked apt-get -q $(index_rules) "$@" update || rc=$?
  grep '^[EW]:' "$RUN/packages.out" >"$RUN/sources.out" || :
  return "$rc"
}

# apt_get ARGUMENT...: changes packages. Configuration files that exist stay, because the boot config may have written them.
# Before dpkg runs, the hook gets apt's settings, an empty line, and a line for each action (apt.conf(5), version 2).
# Packages that only run a trigger have no such line.
apt_get() {
  local name flags=(-o DPkg::Lock::Timeout="$WAIT" -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold)
  if [[ -e $PLANNED ]]; then
    flags+=(-o DPkg::Tools::Options::sed::Version=2
      -o "DPkg::Pre-Install-Pkgs::=sed '1,/^\$/d; /[*]CONFIGURE[*]/d; s/ .*//' >>$PLANNED && ${BASH_CMDS[sync]:-sync} $PLANNED")
  fi
  if unlocked apt-get -q -y "${flags[@]}" "$@"; then return; fi
  while read -r name; do add_planned "$name"; done < <(sed -n 's/^Processing triggers for \([^ :]*\).*/\1/p' "$RUN/packages.out")
  fail_unfinished "$(unfinished)" || :
  return 100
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
