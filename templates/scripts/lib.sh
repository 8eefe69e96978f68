# shellcheck shell=bash
# Variables and functions for the runner and all steps.
#
# Functions that change the machine rely on set -e, which in_step sets. Functions that only check something, and those
# that the runner itself calls, work without it.

# $STATE is kept when the machine restarts, $RUN is not.
STATE=/var/lib/muster RUN=/run/muster ISSUE=/etc/issue.d/muster.issue
NAME_DROP_IN=/etc/systemd/system/kubelet.service.d/12-muster-name.conf KUBELET_FLAGS=/var/lib/kubelet/kubeadm-flags.env
# In seconds: how long a step waits before it fails, and the pause between two checks.
WAIT=${MUSTER_WAIT:-300} POLL=${MUSTER_POLL:-2}
# Matches kubeadm's phase and the plain words after it. A token or a key is no such word.
# shellcheck disable=SC2034 # the steps use it
PHASES='^\[[a-z-]+\]( [A-Za-z]+\>){,7}'

# load_conf FILE: reads the machine's settings.
load_conf() {
  # shellcheck source=/dev/null
  . "$1" || return
  NODE_NAME=${NODE_NAME:-${HOSTNAME,,}} CERTIFICATES_DIR=${CERTIFICATES_DIR:-/etc/kubernetes/pki}
  export PATH=${BIN_DIR:+$BIN_DIR:}/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
  # Ubuntu 26.04's Rust sync flushes all file systems when given a file, so it hangs on a volume whose server is gone.
  # With -f it flushes nothing if one path is missing (sync.rs of uutils 0.8.0).
  if [[ -x /usr/bin/gnusync ]]; then hash -p /usr/bin/gnusync sync; fi
  if [[ $HTTP_PROXY ]]; then export HTTP_PROXY http_proxy=$HTTP_PROXY; fi
  if [[ $HTTPS_PROXY ]]; then export HTTPS_PROXY https_proxy=$HTTPS_PROXY; fi
  if [[ $NO_PROXY ]]; then export NO_PROXY no_proxy=$NO_PROXY; fi
  # shellcheck disable=SC2034 # the steps use ADMIN
  ADMIN=/etc/kubernetes/admin.conf GRANT=/etc/muster/rendezvous/grant
}

# say TEXT: writes a line to the journal and to all consoles.
say() {
  echo "muster: $*" >&3
  { echo "muster: $*" >>/dev/console; } 2>/dev/null || :
  other_consoles "$*"
}

# other_consoles TEXT: /dev/console is only the kernel's last console, which on Flatcar is the screen. A serial line may
# block, and a container lacks the devices. dd could write without waiting, but Rust's dd seeks, which fails on a terminal.
# The scripts that run without this file do the same.
other_consoles() {
  local ttys=
  read -r ttys 2>/dev/null </sys/class/tty/console/active || :
  while [[ $ttys == *\ * ]]; do
    if [[ -e /dev/${ttys%% *} ]]; then echo "muster: $*" | timeout 2 tee -a "/dev/${ttys%% *}" &>/dev/null || :; fi
    ttys=${ttys#* }
  done
}

# status TEXT: shows a line on the login screen. agetty 2.35 and later read it from the folder of $ISSUE. Backslashes
# are removed, because agetty would expand them. The file is not synced, because that would wait for all that the steps
# have written, and the next boot writes it again.
status() {
  local line="muster: $NODE_NAME: ${*//\\/}"
  grep -qsxF "$line" "$ISSUE" || { mkdir -p "${ISSUE%/*}" && echo "$line" >"$ISSUE" && { agetty --reload 2>/dev/null || :; }; }
}

# waiting TEXT: says what a step waits for. It shows the same text only once.
waiting() {
  [[ ${waited:-} == "$*" ]] && return
  waited=$*
  say "$LABEL: waiting for $*"
  status "waiting for $*"
  # shellcheck disable=SC2154 # log is the runner's
  echo "waiting for $*" >"$log.waits"
}

# wait_for COMMAND...: repeats the command until it succeeds, for $WAIT seconds at most.
wait_for() {
  local end=$((SECONDS + WAIT))
  until "$@"; do
    ((SECONDS < end)) || return 1
    sleep "$POLL"
  done
}

# atomic_write FILE [MODE]: writes standard input to the file. After a power cut the file is either the old or the new
# one, never a part of it. A file that is already the same is not touched.
atomic_write() {
  local text new=$1.muster-new
  IFS= read -r -d '' text || :
  [[ -f $1 ]] && cmp -s "$1" <(printf %s "$text") && [[ $(stat -c %a "$1") == "${2:-644}" ]] && return
  mkdir -p "${1%/*}/" && (umask 077 && printf %s "$text" >"$new") && chmod "${2:-644}" "$new" && rename_synced "$new" "$1"
}

# rename_synced FILE TARGET: renames a file so that it survives a power cut. sync of coreutils before 8.24 ignores the
# names with a message, and syncs everything.
rename_synced() { sync "$1" 2>/dev/null && mv -fT "$1" "$2" && sync "${2%/*}/" 2>/dev/null; }

# commit NAME [TEXT]: writes a file into $STATE that says that something is done. recorded NAME [TEXT] checks whether
# it is there.
commit() { atomic_write "$STATE/$1" <<<"${2:-done}"; }
recorded() { [[ -f $STATE/$1 && $(<"$STATE/$1") == "${2:-done}" ]]; }

# get FILE URL [FLAG...]: downloads a file. It fails if a server does not answer or is too slow, so that no step waits
# for ever. The URL may be signed or have a login, so it is on no command line.
get() {
  echo "url=$2" | curl -fsSL -K - --retry 3 --connect-timeout 20 --speed-limit 1000 --speed-time "${MUSTER_SPEED:-60}" -o "$1" "${@:3}"
}

# config_sum SERVICE FILE...: prints a digest of the files that the service reads when it starts.
config_sum() {
  local service=$1
  shift
  { cat "$@" "/etc/systemd/system/$service.d/"* 2>/dev/null || :; } | sha256sum
}

# service_current SERVICE FILE...: checks that the service runs, starts at boot, and was started by service_renew with
# the present files.
service_current() {
  systemctl is-active --quiet "$1" && enablement "$1" >/dev/null && recorded "$1.config" "$(config_sum "$@")"
}

# service_renew SERVICE FILE...: enables and restarts the service. systemctl enable also makes systemd read the units
# again.
service_renew() {
  local sum
  sum=$(config_sum "$@")
  systemctl enable "$1"
  systemctl reset-failed "$1" 2>/dev/null || :
  systemctl restart "$1"
  commit "$1.config" "$sum"
}

# enablement UNIT: runs systemctl is-enabled with the unit's own name. For another name of the unit it would only say
# "alias".
enablement() {
  local id
  id=$(systemctl show -p Id "$1")
  systemctl is-enabled "${id#Id=}"
}

unit_exists() { [[ $(systemctl show -p LoadState "$1") == LoadState=loaded ]]; }

# synchronised: checks whether the clock is synchronised, in the words of systemd 219 or of later versions. It fails
# without D-Bus.
synchronised() { timedatectl | grep -E '(NTP|System clock) synchronized: yes' >/dev/null; }

# late_enough: checks that the clock is after NOT_BEFORE, the time at which the cluster's secrets were made, in seconds
# since 1970.
late_enough() {
  (($(date +%s) >= ${NOT_BEFORE:-0})) || { echo "the clock says $(date -u), which is before this cluster was made" && return 1; }
}

in_zone() { [[ -z $TIMEZONE || $(readlink /etc/localtime) == */zoneinfo/$TIMEZONE ]]; }

# time_service current|renew: does nothing if the image has no time service, unless the spec names time servers.
time_service() {
  if [[ ! $TIME_CONFIG ]] && ! unit_exists "$TIME_SERVICE"; then return; fi
  "service_$1" "$TIME_SERVICE" ${TIME_CONFIG:+"$TIME_CONFIG"}
}

# clock_done: checks the time zone and the clock. If set_clock has given up on a time server ($RUN/clock), an
# unsynchronised clock is accepted, but only if it is late_enough.
clock_done() {
  in_zone || { echo "the time zone is not $TIMEZONE" && return 1; }
  if in_container; then late_enough && say "$LABEL: this is a container: the clock is its host's"; return; fi
  time_service current || { echo "$TIME_SERVICE does not run with its configuration" && return 1; }
  synchronised || [[ -e $RUN/clock ]] || { echo "the clock is not synchronised" && return 1; }
  late_enough
}

# set_clock: sets the time zone without timedatectl, because that needs D-Bus, and waits for the time service.
set_clock() {
  if ! in_zone; then
    [[ -e /usr/share/zoneinfo/$TIMEZONE ]] || { echo "this machine does not know the time zone $TIMEZONE" && return 1; }
    if [[ -f /etc/timezone ]]; then atomic_write /etc/timezone <<<"$TIMEZONE"; fi
    ln -sfn "/usr/share/zoneinfo/$TIMEZONE" /etc/localtime.muster-new
    mv -fT /etc/localtime.muster-new /etc/localtime
  fi
  if in_container; then return; fi
  time_service current || time_service renew
  if synchronised; then return; fi
  if ! unit_exists "$TIME_SERVICE" && ! other_time_service; then
    late_enough
    say "$LABEL: no time service runs on this machine; going on with $(date -u)"
    : >"$RUN/clock"
    return
  fi
  # A site may block the image's own time servers. One that can be reached answers within a minute.
  local seconds=$WAIT
  if [[ ! $TIME_CONFIG ]] && late_enough >/dev/null; then seconds=$((WAIT / 5)); fi
  if ! WAIT=$seconds wait_for synchronised; then
    late_enough
    say "$LABEL: the clock is not synchronised after $seconds s; going on with $(date -u)." \
      "Name a server that answers in system.ntp.servers"
    : >"$RUN/clock"
  fi
}

# other_time_service: checks whether one of the usual time services runs, for a machine that lacks or masks the profile's.
other_time_service() {
  local name
  for name in chrony chronyd ntp ntpd ntpsec openntpd phc2sys systemd-timesyncd timemaster; do
    if systemctl is-active --quiet "$name.service"; then return; fi
  done
  return 1
}

# in_container: in a container, the host sets the kernel and the clock. Tests run machines with systemd-nspawn.
in_container() { systemd-detect-virt --container --quiet; }

load_modules() {
  local module rc=0
  if in_container; then return; fi
  for module in "${MODULES[@]/%nf?conntrack/$(conntrack_module)}"; do module_loaded "$module" || modprobe -- "$module" || rc=1; done
  if [[ $IPVS == true ]]; then /bin/bash "$IPVS_SCRIPT" || rc=1; fi
  return $rc
}

# module_loaded NAME: checks whether a module is loaded, or built into the kernel. The name may be an alias, such as
# ext2 for ext4.
module_loaded() {
  local name
  read -r name < <(modprobe -R "$1" 2>/dev/null) || name=$1
  name=${name//-/_}
  grep -qs "^$name " /proc/modules || [[ -d /sys/module/$name ]] ||
    grep -q "/$name\.ko" <(tr - _ 2>/dev/null <"/lib/modules/$(uname -r)/modules.builtin")
}

# conntrack_module: prints nf_conntrack_ipv4 if the kernel has it, else nf_conntrack. Old kernels have both, but their
# settings for TCP exist only with nf_conntrack_ipv4. The kernel's version does not tell: RHEL's 4.18 has only
# nf_conntrack.
conntrack_module() { if modinfo nf_conntrack_ipv4 &>/dev/null; then echo nf_conntrack_ipv4; else echo nf_conntrack; fi; }

# set_sysctl: writes the settings of $SYSCTL_FILE to /proc/sys. As in sysctl(8), the first separator in a key says
# whether dots or slashes separate its parts. In a container, settings that cannot be written belong to the host.
# fs.may_detach_mounts exists only in RHEL 7's own kernel. Other kernels always do what it allows.
set_sysctl() {
  local key value path rc=0
  while IFS='=' read -r key value || [[ $key ]]; do
    read -r key <<<"$key" && read -r value <<<"$value"
    case $key in '' | '#'* | ';'*) continue ;; esac
    path=$key
    [[ ${key%%[./]*} == "${key%%.*}" ]] && path=$(tr ./ /. <<<"$key")
    path=/proc/sys/$path
    if [[ ! -w $path ]] && in_container; then continue; fi
    if [[ $path == */may_detach_mounts && ! -e $path ]]; then continue; fi
    echo "$value" >"$path" || { echo "$key cannot be set to '$value'" && rc=1; }
  done <"$SYSCTL_FILE"
  return $rc
}

# keep_files: saves the files that the user has put into three folders, such as a CA, static pods or a registry's
# login. kubeadm reset empties these folders, and undo_kubeadm puts the files back. The names end in /. because a
# folder may be a link. Only control planes have own_etcd, from control-plane.sh.
keep_files() {
  local folder folders=()
  if [[ -e $STATE/kept ]]; then return; fi
  [[ $ROLE == worker ]] || own_etcd
  for folder in "$CERTIFICATES_DIR" /etc/kubernetes/manifests /var/lib/kubelet; do
    if [[ -d $folder ]]; then folders+=("$folder/."); fi
  done
  (umask 077 && tar -cPf "$STATE/kept.new" -T /dev/null "${folders[@]}") # -T allows an empty archive
  rename_synced "$STATE/kept.new" "$STATE/kept"
}

# undo_kubeadm: undoes an interrupted kubeadm, because kubeadm cannot continue, and puts the user's files back. Whether
# etcd's data are deleted depends on own_etcd, not on kubeadm: kubeadm finds the data by etcd's manifest, which a power
# cut may have emptied, and later versions delete any data if there is no manifest.
undo_kubeadm() {
  local skip=()
  if [[ ! -e $STATE/kept ]]; then echo "no kubeadm is unfinished on this machine: nothing is undone" && return 1; fi
  if ! recorded etcd.ours; then skip=(--skip-phases remove-etcd-member); fi
  kubeadm reset -f --cri-socket "$CRI_SOCKET" --cert-dir "$CERTIFICATES_DIR" "${skip[@]}" || return
  if [[ -d /var/lib/etcd ]] && recorded etcd.ours; then find /var/lib/etcd/. -mindepth 1 -delete || return; fi
  tar -xPf "$STATE/kept" || return
  [[ $ROLE == worker ]] || own_etcd
}

# pin_name NAME: kubeadm gives the kubelet --hostname-override only if the name differs from the hostname at that moment.
# So a drop-in adds the flag before each start, also after kubeadm has written the flags anew. systemd reads their file
# again for each command of a unit.
pin_name() { printf "[Service]\nExecStartPre=-/bin/sh -c '%s'\n" "$(name_command "$1")" | atomic_write "$NAME_DROP_IN"; }

# name_command NAME: prints the command of that drop-in, which has no character that systemd would expand.
name_command() {
  local file=$KUBELET_FLAGS new=$KUBELET_FLAGS.muster-new
  echo "if test -s $file && ! grep -q hostname-override $file; then" \
    "sed -r \"s|^KUBELET_KUBEADM_ARGS=[^-]?|&--hostname-override=$1 |\" $file >$new && sync $new && mv $new $file; fi"
}

# pinned_name: prints the name under which kubeadm has set the kubelet up. Until then it prints nothing, so that people
# can still correct the hostname of a pool's machine.
pinned_name() {
  if [[ -s $KUBELET_FLAGS && -e $NAME_DROP_IN ]]; then sed -n 's/.*--hostname-override=\([^ ]*\).*/\1/p' "$NAME_DROP_IN"; fi
}

# kubeadm_done init|join: checks that kubeadm has ended, and that the copies of keep_files, which may be secret, are
# deleted.
kubeadm_done() { recorded "$1.done" && [[ ! -e $STATE/kept ]]; }

# kubeadm_once init|join FLAG...: runs kubeadm unless it has already succeeded. The copies of keep_files are deleted
# last, because they are needed until the success is written down.
kubeadm_once() {
  if ! recorded "$1.done"; then
    if [[ -e $STATE/$1.started ]]; then
      echo "kubeadm $1 was interrupted: undoing it"
      undo_kubeadm
    else
      keep_files
      commit "$1.started"
    fi
    # gen status shows the step's last line, and kubeadm ends with hints. So the cause is printed again: kubeadm's first failed
    # check, or else the line before "To see the stack trace".
    # shellcheck disable=SC2005 # this output goes to the log too
    kubeadm "$@" || { echo "$(grep -m1 '\[ERROR ' "$log" || sed '/^To see the/Q' "$log" | tail -n 1)"; return 1; }
    sync
    commit "$1.done"
  fi
  rm -f "$STATE/kept"
}

# retire_cloud_init: switches cloud-init off for good, after everything is on the disk. If it started later without its
# medium or metadata, it would take this machine for a new one, and change its network, host keys and name.
retire_cloud_init() {
  sync
  if [[ -e /var/lib/cloud/instance ]]; then
    atomic_write /etc/cloud/cloud-init.disabled <<<"by Muster, since this machine is set up"
  fi
}

# ask CALL BODY FILE: makes a worker's call to the rendezvous. It asks one control plane after the other until one
# gives an answer that holds for all. The answer is written to FILE, which only root can read. $code is its status.
# After a failure, $message is the reason: if there are several, that of a control plane that waits for something
# itself, because it knows most. The grant is on no command line.
ask() {
  local server new=$3.new text knows known=0
  for server in "${RENDEZVOUS[@]}"; do
    code=$(umask 077 && curl -sS --noproxy '*' -K "$GRANT" --cacert /etc/muster/rendezvous/ca.crt "${CURL_ARGS[@]}" \
      --connect-timeout 3 -m 60 -H 'Content-Type: application/json' -d "$2" -o "$new" -w '%{http_code}' \
      "https://$server/v1/$1" 2>"$new.err") || code=000
    text=$(sed -n 's/.*"message":"\(\([^"\\]\|\\.\)*\)".*/\1/p' "$new" 2>/dev/null) knows=2
    case $code in
    200) rename_synced "$new" "$3" && return ;;
    000) text="$server does not answer ($(sed 's/^curl: //; s/ after .* ms//' "$new.err"))" knows=1 ;;
    503) if grep -q '"code":"waiting"' "$new"; then knows=3; fi ;;
    esac
    if grep -qsiE '\(60\).*(issuer|signature)' "$new.err"; then
      text="$server has other secrets: after a rotation, use a new boot config and a blank disk" knows=2
    fi
    # shellcheck disable=SC2034 # the caller shows it
    if ((knows >= known)); then message=$text known=$knows; fi
    rm -f "$new" "$new.err"
    [[ $code == 000 || $code == 5?? ]] || break
  done
  return 1
}

# tell STEP [ERROR]: reports a step to the rendezvous, for gen status. If it fails, nothing else does.
tell() {
  local error
  error=$(tr -cd 'a-zA-Z0-9 .,:;/()=+-' <<<"${2:-}")
  if [[ -e $GRANT ]]; then
    ask progress "{\"name\":\"$NODE_NAME\",\"machine\":\"$(</etc/machine-id)\",\"step\":\"$1\",\"error\":\"$error\"}" "$RUN/told"
  elif [[ -e /etc/muster/rendezvous/config.json ]]; then
    timeout 60 rendezvous progress "$1" "$error"
  fi &>/dev/null
}
