# shellcheck shell=bash
# For the steps that install Debian's packages, or look at them.

# installed NAME[=VERSION] or NAME/RELEASE: checks whether a package is installed. The version may be a pattern, as for apt. A name
# without a version may also be one that another package provides. Only apt knows which version a release has.
installed() {
  local version='*'
  if [[ $1 == */* ]]; then installed "${1%/*}" && ! run_apt -qs install "$1" | grep '^Inst' >/dev/null; return; fi
  if [[ $1 == *=* ]]; then version=${1#*=}; fi
  # shellcheck disable=SC2053 # the right side is a pattern
  [[ $(dpkg-query -W -f '${db:Status-Status} ${Version}' "${1%%=*}" 2>/dev/null) == "installed "$version ]] ||
    dpkg-query -W -f '${db:Status-Status}, ${Provides},\n' | grep '^installed,' | grep -F -e ", $1," -e ", $1 (" >/dev/null
}

# unfinished: prints the packages that dpkg has begun to install or remove. Packages that only wait for triggers are left out.
unfinished() { dpkg-query -W -f '${db:Status-Status} ${Package}\n' | sed -nE 's/^(half-[a-z]+|unpacked) //p'; }

has_source() { [[ $(apt-cache madison "$1") ]]; }

# strays: prints the unfinished packages that another program has installed from a file. apt cannot repair them.
strays() {
  local name
  for name in $(unfinished); do
    # shellcheck disable=SC2153 # packages.sh sets it
    if [[ -e $MARK ]] && grep -qsxF "$name" "$PLANNED"; then continue; fi
    if ! has_source "$name"; then echo "$name"; fi
  done
}

# foreign_unfinished: prints the unfinished packages that Muster's runs have not changed.
foreign_unfinished() {
  local name
  for name in $(unfinished); do
    if ! planned "$name"; then echo "$name"; fi
  done | cat - <(strays) | sort -u
}

# repairable: prints the packages that are unfinished or wait for triggers, except for strays.
repairable() {
  dpkg-query -W -f '${db:Status-Status} ${Package}\n' | sed -nE 's/^(half-[a-z]+|unpacked|triggers-[a-z]+) //p' |
    grep -vxFf <(strays; echo) || :
}

# copy_status NAMES [hide]: prints dpkg's status, in which these unfinished packages are installed, or are left out.
# apt does not remove an important package. It keeps recommended packages, and does not fail if one is missing.
copy_status() {
  awk -v RS= -v ORS='\n\n' -v names=" ${1//$'\n'/ } " -v hide="${2:-}" 'index(names, " " $2 " ") && '\
'sub(/\nStatus: [a-z ]*(half-[a-z]+|unpacked)/, "\nStatus: install ok installed\nImportant: yes") { if (hide) next; '\
'gsub(/\n(Pre-Depends|Recommends):[^\n]*/, ""); sub(/\nDepends:/, "\nRecommends:") } 1' /var/lib/dpkg/status
}

# run_apt ARGUMENT...: runs apt-get, which sees strays as installed. If a stray lacks a dependency or is half unpacked, apt
# would refuse all work, or remove the stray. Only strays that clash with installed packages have to be hidden.
# apt looks for dpkg's locks next to the status file. It must not wait for them with a copy of that file, which would be
# outdated by then. Each process has its own copy, because a plan can run during a job.
run_apt() {
  local names rc=0 copy=/var/lib/dpkg/status.muster$BASHPID
  local flags=(-o Dir::State::status="$copy" -o Dir::Cache::PkgCache= -o DPkg::Lock::Timeout=0)
  names=$(strays)
  if [[ ! $names ]]; then
    apt-get "$@"
    return
  fi
  copy_status "$names" >"$copy" || return
  if [[ $(apt-get -s check "${flags[@]}" 2>&1) =~ Breaks:|Conflicts: ]]; then copy_status "$names" hide >"$copy" || return; fi
  apt-get "$@" "${flags[@]}" || rc=$?
  rm -f "$copy"
  return $rc
}

# only_foreign_failed: checks that dpkg has failed only for other programs' packages. Each run of apt tries to configure them.
only_foreign_failed() {
  local failed
  failed=$(sed -n '/^Errors were encountered while processing:/,/^[^ ]/s/^ \([^:]*\).*/\1/p' "$RUN/packages.out")
  [[ $failed ]] && ! grep -qvxFf <(foreign_unfinished; echo) <<<"$failed"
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

# apt_get ARGUMENT...: changes packages. Configuration files that exist stay, because the boot config may have written them.
# Before dpkg runs, the hook gets apt's settings, an empty line, and a line for each action (apt.conf(5), version 2).
apt_get() {
  local flags=(-o DPkg::Lock::Timeout="$WAIT" -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold)
  if [[ -e $PLANNED ]]; then
    flags+=(-o DPkg::Tools::Options::sed::Version=2
      -o "DPkg::Pre-Install-Pkgs::=sed '1,/^\$/d; /[*]CONFIGURE[*]/d; s/ .*//' >>$PLANNED && ${BASH_CMDS[sync]:-sync} $PLANNED")
  fi
  unlocked run_apt -q -y "${flags[@]}" "$@" || only_foreign_failed || return 100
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
