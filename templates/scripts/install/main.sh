# shellcheck shell=bash
# Writes the boot config to the machine, as cloud-init would, and starts the steps of the first boot. Each change can be
# repeated, and the first unit is enabled last, so a second run finishes an interrupted one.

# shellcheck disable=SC2034 # the other parts use it
STATE=/var/lib/muster INSTALL=/var/lib/muster/install ORIGINALS=/var/lib/muster/originals LOCK=/run/muster-install.lock

relabel() { if command -v restorecon >/dev/null; then restorecon "$1" "${1%/*}/" || :; fi; }

# stop_steps: stops the first boot of an earlier delivery. The machine may join between the checks and this stop.
stop_steps() {
  local unit
  for unit in "$START" muster-{verify,bootstrap,rendezvous,prepare,modules}.service; do
    if unit_exists "$unit"; then systemctl stop "$unit"; fi
    systemctl reset-failed "$unit" 2>/dev/null || :
  done
  if has_joined; then
    systemctl start --no-block "$START"
    echo "this machine has just joined the cluster with the earlier install.sh. Use gen apply to change a node"
    return 1
  fi
  if systemctl is-enabled --quiet "$START" 2>/dev/null; then systemctl disable "$START"; fi
  if has_unfinished_kubeadm; then systemctl stop kubelet.service; fi # it must not join with a mixture of both specs
  # These steps note only that they have run, and not with which settings. A dry run of kubeadm leaves the last two.
  rm -f "$INSTALL/checksum" "$STATE"/{record,readers,image-sources.off,arguments,bootstrap.done,done}
  rm -rf /run/muster # as after a reboot
  sync
}

claim_machine() {
  mkdir -p "$STATE"
  install -d -m 700 "$INSTALL"
  commit install/hostname "$(uname -n)"
  commit install/identity "$(identity)"
}

# end_retirement: lets the units start again that gen remove has held off.
end_retirement() {
  if ! was_wiped; then return; fi
  { compgen -G "$(held_off '*')" || :; } | xargs -rd '\n' rm -f
  sync
  rm "$STATE/wiped"
}

# disable_cloud_init: at the next boot, a provider's cloud-init would rewrite /etc/hosts and the hostname.
disable_cloud_init() {
  if [[ -d /etc/cloud && ! -e /etc/cloud/cloud-init.disabled ]]; then
    atomic_write /etc/cloud/cloud-init.disabled <<<"by Muster, since this machine is set up"
  fi
}

# write_file INDEX
write_file() {
  local path=${FILE_PATHS[$1]} new=${FILE_PATHS[$1]}.muster-new
  mkdir -p "${path%/*}/"
  rm -f "$new"
  (umask 077 && set -o noclobber && contents "$1" >"$new")
  has_contents "$1" "$new" || { echo "$path was not written correctly" && return 1; }
  chown "${FILE_OWNERS[$1]}" "$new"
  chmod "${FILE_MODES[$1]}" "$new"
  rename_synced "$new" "$path"
  relabel "$path"
}

# write_link PATH TARGET: a directory that is in the way stays under another name.
write_link() {
  mkdir -p "${1%/*}/"
  if [[ -d $1 && ! -L $1 ]]; then mv -T "$1" "$1.muster-off"; fi
  ln -sfT -- "$2" "$1"
}

set_hostname() {
  atomic_write /etc/hostname <<<"$NODE_NAME"
  relabel /etc/hostname
  hostnamectl set-hostname "$NODE_NAME" || : # it needs D-Bus
  [[ $(uname -n) == "$NODE_NAME" ]] || hostname "$NODE_NAME"
}

switch_units_off() {
  local unit
  systemctl daemon-reload
  for unit in "${UNITS_OFF[@]}"; do
    if systemctl is-enabled --quiet "$unit" 2>/dev/null; then systemctl disable "$unit"; fi
  done
  for unit in "${UNITS_OFF[@]}" "${UNITS_MASKED[@]}"; do
    if systemctl is-active --quiet "$unit"; then systemctl stop "$unit"; fi
  done
  for unit in "${UNITS_MASKED[@]}"; do mask "/etc/systemd/system/$unit"; done
}

# own_services: prints the services whose unit file comes from the spec. The step readers restarts only the OS's services.
own_services() { printf '%s\n' "${FILE_PATHS[@]}" | sed -nE '/\/muster-/d; s|^/etc/systemd/system/([^/]*[^@]\.service)$|\1|p'; }

start_units() { systemctl start --no-block "${UNITS_ON[@]}" "$START"; }

deliver() {
  local i unit
  if was_delivered; then stop_steps; else claim_machine; fi
  end_retirement
  disable_cloud_init
  save_edited_files
  drop_obsolete_from_kept
  undo_obsolete
  save_originals /etc/hostname /etc/fstab "${FILE_PATHS[@]}" "${LINK_PATHS[@]}" "${SAVED_PATHS[@]}"
  note_stopped_units
  note_mounts
  for i in "${!USER_NAMES[@]}"; do add_account "$i"; done
  for i in "${!FILE_PATHS[@]}"; do write_file "$i"; done
  for i in "${!LINK_PATHS[@]}"; do write_link "${LINK_PATHS[i]}" "${LINK_TARGETS[i]}"; done
  for i in "${!USER_NAMES[@]}"; do add_keys "$i"; done
  add_files_to_kept
  set_hostname
  switch_units_off
  while read -r unit; do restart_if_active "$unit"; done < <(own_services)
  if ((${#UNITS_ON[@]})); then systemctl enable "${UNITS_ON[@]}"; fi
  sync
  commit install/checksum "$CHECKSUM"
  systemctl enable "$START"
  sync
  start_units
}

# finish MESSAGE: deletes this script, because it has the node's credential.
finish() {
  delete_script || echo "muster: delete $SELF manually: it has the node's credential" >&2
  sync
  echo "muster: $1 Follow the node with: gen status -wait"
  exit 0
}

check_machine() {
  check_addresses
  check_owner
  check_not_reset
  if is_finished; then
    if ! has_joined && ! systemctl is-active --quiet "$START"; then start_units; fi
    finish "this machine already has this boot config."
  fi
  check_no_kubernetes
  check_system
  check_cloud_init
  check_ipv6
  check_files
  check_firewall
  check_sshd
  check_ssh
  check_sudo
}

usage() {
  echo "Usage: sudo bash install.sh [--hostname=NAME] [--in-use]"
  echo "  --hostname=NAME  confirm with this machine's current hostname, instead of typing it"
  echo "  --in-use         continue although the machine has containers, virtual machines, a database or other servers"
}

# shellcheck disable=SC2034 # the preview uses them
read_arguments() {
  CONFIRMED="" IN_USE=""
  while (($#)); do
    case $1 in
    --hostname=?*) CONFIRMED=${1#*=} ;;
    --hostname) CONFIRMED=$2 && shift ;;
    --in-use) IN_USE=yes ;;
    -h | --help) usage && exit 0 ;;
    *) echo "muster: unknown argument: $1" >&2 && usage >&2 && exit 2 ;;
    esac
    shift || :
  done
}

remind_of_credential() {
  if [[ -e $SELF ]]; then echo "muster: $SELF has the node's credential. Delete it if you do not run it again." >&2; fi
}

main() {
  local output rc settings
  set -eo pipefail
  export LC_ALL=C PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
  umask 022
  read_arguments "$@"
  ((EUID == 0)) || refuse "this script needs root. Run: sudo bash $0"
  open_script
  cd /
  trap remind_of_credential EXIT
  check_tools
  if [[ -e $LOCK ]]; then flock "$LOCK" true; fi # an earlier run may still be at work
  list_files
  settings=$(contents "$(index_of /etc/muster/node.conf)")
  eval "$settings" # node.conf has only assignments of quoted values
  check_machine
  preview
  check_workloads
  confirm

  # The lock comes after the question, which a lost connection may leave open. The machine may have changed meanwhile.
  exec 9>"$LOCK"
  flock 9
  check_machine
  trap '' HUP PIPE
  set +e
  output=$(set -e && deliver 2>&1 </dev/null 8<&-) # a write to a lost connection would fail
  rc=$?
  if ((rc == 0)); then finish "$NODE_NAME has its boot config, and is setting itself up."; fi
  printf '%s\n' "$output" "muster: the installation is not finished. Fix the cause above, and run the script again" >&2
  exit 1
}
