# shellcheck shell=bash
# Finds the services that have read a file before it was written, and lets them read it again.

# program_of FILE: sets $program to the name that a path in /etc gives: multipath for /etc/multipath.conf and for
# /etc/multipath/conf.d/a.conf, and systemd-journald for /etc/systemd/journald.conf.
program_of() {
  case $1 in
  /etc/systemd/*) program=systemd-${1#/etc/*/} ;;
  /etc/default/* | /etc/sysconfig/*) program=${1#/etc/*/} ;;
  /etc/*) program=${1#/etc/} ;;
  *) program="" ;;
  esac
  program=${program%%[./]*}
}

# reads FILE: checks whether the unit in $unit and $facts reads a file. A service does if its command line or its
# environment names the file or its folder, or if it is called like the file, or has a manual page of that name.
reads() {
  local program unit_names=" ${facts[Names]} " named=" ${facts[ExecStart]} ${facts[Environment]} "
  if [[ $1 == /etc/systemd/system/* ]]; then [[ $1 == "/etc/systemd/system/$unit.d/"* ]]; return; fi
  # Ubuntu makes the ports of this socket from sshd's configuration.
  if [[ $unit == *.socket ]]; then [[ $unit == ssh.socket && $1 == /etc/ssh/sshd_config* ]]; return; fi
  if [[ $named == *[\ =]"$1 "* || ($1 == /*/*/* && ${named//\/ / } == *[\ =]"${1%/*} "*) ]]; then return; fi
  program_of "$1"
  if [[ ! $program ]]; then return 1; fi
  if [[ $unit_names == *" $program.service "* || $unit_names == *" $program"[d0-9]".service "* ]]; then return; fi
  [[ ${facts[SubState]} == running && ($unit_names == *" $program-"* || ${facts[Documentation]} == *"man:$program("*) ]]
}

# way_of FILE: prints how the unit in $unit and $facts gets a new file, or nothing if it needs no help.
#   restart, reload  as systemctl does
#   early            by a reload, but only before the machine has pods
#   boot             when the machine restarts
way_of() {
  local other
  case $unit in
  muster-* | kubelet.service | cloud-* | cron.service | crond.service) return ;;
  "$RUNTIME_SERVICE" | containerd.* | docker.* | cri-docker* | dbus* | *network* | *@*) echo boot && return ;;
  auditd.service) if [[ $1 == */rules.d/* ]]; then echo early; else echo boot; fi; return ;;
  firewalld.* | nftables.* | ip*tables.* | netfilter-persistent.* | NetworkManager.*) echo early && return ;;
  *.socket | systemd-journald.service) echo restart && return ;;
  esac
  # A restart would also restart the services that need this one, and run a finished script a second time.
  for other in ${facts[RequiredBy]} ${facts[BoundBy]}; do
    if [[ $other == *.service || $other == *.mount ]] && systemctl is-active --quiet "$other"; then facts[RefuseManualStop]=yes; fi
  done
  if [[ ${facts[SubState]} == running && ${facts[RefuseManualStop]} == no ]]; then
    echo restart
  elif [[ ${facts[CanReload]} == yes ]]; then
    echo reload
  else
    echo boot
  fi
}

# print_readings FILE...: does the work of readers_of for the unit in $facts.
print_readings() {
  local word file way unit=${facts[Id]}
  if [[ ${facts[MainPID]} == [1-9]* ]]; then # the unit may have its arguments in variables
    while IFS= read -r -d '' word; do facts[ExecStart]+=" $word"; done 2>/dev/null <"/proc/${facts[MainPID]}/cmdline" || :
  fi
  for file; do
    if ! reads "$file"; then continue; fi
    way=$(way_of "$file")
    if [[ $way ]]; then echo "$way $unit $file"; fi
  done
}

# readers_of FILE...: prints "WAY UNIT FILE" for each active unit that reads one of the files.
readers_of() {
  local units shown key value
  local keys=(Id Names SubState MainPID Documentation ExecStart Environment{,File,Files} RequiredBy BoundBy CanReload RefuseManualStop)
  declare -A facts
  units=$(systemctl list-units --type=service,socket --state=active --no-legend --plain --full | cut -d' ' -f1) || return
  if [[ ! $units ]]; then return; fi
  # shellcheck disable=SC2086 # a list of names
  shown=$(systemctl show "${keys[@]/#/--property=}" -- $units) || return
  for key in "${keys[@]}"; do facts[$key]=""; done
  while IFS='=' read -r key value; do
    if [[ $key ]]; then
      facts[${key%File*}]+=${facts[${key%File*}]:+ }$value
      continue
    fi
    print_readings "$@" # an empty line ends a unit
    for key in "${keys[@]}"; do facts[$key]=""; done
  done <<<"$shown"$'\n'
}

# renew_reader WAY UNIT: a socket does not start while its service runs. Sessions of SSH outlast sshd.
renew_reader() {
  local service=${2%.socket}.service
  systemctl reset-failed "$2" 2>/dev/null || :
  if [[ $2 == auditd.service ]]; then
    augenrules --load
  elif [[ $1 != restart ]]; then
    systemctl reload "$2"
  elif [[ $2 == *.socket ]] && systemctl is-active --quiet "$service"; then
    systemctl stop "$service" && systemctl restart "$2" && systemctl start "$service"
  else
    systemctl restart "$2"
  fi
}

# renew_readers PATTERN FILE...: for the first boot, which leaves out the units whose own file matches the pattern. A
# service that fails does not stop it, because a later package or command may bring what the service lacks.
renew_readers() {
  local readers way unit file seen=" "
  readers=$(readers_of "${@:2}")
  if [[ $readers ]]; then systemctl daemon-reload; fi
  while read -r way unit file; do
    # shellcheck disable=SC2053 # the right side is a pattern
    if [[ ! $unit || $seen == *" $unit "* || $(systemctl show -p FragmentPath "$unit") == FragmentPath=$1 ]]; then continue; fi
    seen+="$unit "
    if [[ $unit == "$RUNTIME_SERVICE" ]]; then continue; fi # its own step restarts it
    if [[ $way == boot ]]; then
      say "$LABEL: $unit reads $file only when the machine restarts"
    elif renew_reader "$way" "$unit" </dev/null; then
      say "$LABEL: $unit has read $file"
    else
      say "$LABEL: warning: $unit has failed with $file; see journalctl -u $unit"
    fi
  done <<<"$readers"
}
