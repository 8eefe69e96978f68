# shellcheck shell=bash
# Shows what the installation replaces or disables, and asks for consent.

preview_files() {
  local i path entry
  for i in "${!FILE_PATHS[@]}"; do
    path=${FILE_PATHS[i]}
    if [[ -e $path || -L $path ]] && ! has_contents "$i" "$path"; then echo "replace $path"; fi
  done
  for i in "${!LINK_PATHS[@]}"; do
    path=${LINK_PATHS[i]}
    if [[ (-e $path || -L $path) && $(readlink "$path") != "${LINK_TARGETS[i]}" ]]; then echo "replace $path with a link"; fi
  done
  { grep -svE '^\s*(#|$|\S+(\s+(localhost|ip6-)\S*)+\s*$)' /etc/hosts || :; } |
    { grep -vxFf <(contents "$(index_of /etc/hosts)") || :; } | sed 's|^|remove from /etc/hosts: |'
  obsolete_entries | sed -E 's/^(password [^ ]+) .*/\1/; s/^/undo from the earlier install.sh: /'
  while IFS= read -r entry; do
    if was_edited "$entry"; then echo "save $entry, which was edited after the earlier install.sh, in $INSTALL/edited"; fi
  done < <(ledger | sed -n 's/^file //p')
}

preview_apt_sources() {
  local i entry file
  for i in "${!FILE_PATHS[@]}"; do
    entry=$(if [[ ${FILE_PATHS[i]} == /etc/apt/sources.list.d/*.list ]]; then contents "$i" | own_apt_entry; fi)
    if [[ ! $entry ]]; then continue; fi
    while IFS= read -r file; do
      if is_among "$file" "${FILE_PATHS[@]}" || ! has_apt_entry "$entry" "$file"; then continue; fi
      echo "comment out ${entry%% *} in $file if its key differs, and use ${FILE_PATHS[i]} instead"
    done < <(apt_source_files)
  done
}

preview_users() {
  local i name
  for i in "${!USER_NAMES[@]}"; do
    name=${USER_NAMES[i]}
    if ! getent passwd "$name" >/dev/null; then
      echo "create the user $name"
    elif [[ ${USER_PASSWORDS[i]} ]] && may_set_password "$name"; then
      echo "give the user $name the spec's password, SSH keys, groups and sudo rule"
    else
      echo "give the user $name the spec's SSH keys, groups and sudo rule; the password stays as it is"
    fi
  done
}

is_on() {
  if [[ $1 == ufw.service ]] && ufw_is_active; then return; fi
  systemctl is-active --quiet "$1" || [[ $(systemctl is-enabled "$1" 2>/dev/null) == enabled ]]
}

# firewall_removals: prints what the steps do to the owner's firewall.
firewall_removals() {
  local unit
  for unit in "${FIREWALL_SERVICES[@]}"; do
    if is_on "$unit"; then echo "stop and disable $unit"; fi
  done
  if [[ $REMOVES_RULES == true && $(iptables-save 2>/dev/null) =~ DROP|REJECT ]]; then
    echo "remove the saved iptables rules that refuse all traffic"
  fi
}

preview_firewall() {
  local port
  if [[ ! $FIREWALL_MANAGER ]]; then
    firewall_removals | sed 's/$/, which opens SSH and all other ports to any address/'
    was_delivered || return 0
    { grep -rlIs '^# Muster, system.firewall: ' /etc/ || :; } | sed 's/.*/leave iptables rules in & commented out, and their ports open/'
    return
  fi
  echo "enable a firewall that allows only SSH, the cluster's ports and system.firewallPorts"
  for port in "${SSH_PORTS[@]}"; do
    if in_ports "$port" "${PUBLIC_PORTS[@]}"; then
      echo "allow SSH on port $port from any address, because system.firewallPorts lists that port"
    elif ((${#ALLOWED_NETWORKS[@]} == 0)); then
      echo "allow SSH on port $port from any address; system.firewallFrom restricts this"
    fi
  done
  firewall_removals | sed 's/$/, once the new firewall is active/'
}

preview_services() {
  local unit
  for unit in "${UNITS_OFF[@]}" "${UNITS_MASKED[@]}" "${UNITS_DISABLED[@]}"; do
    if is_on "$unit"; then echo "stop and disable $unit"; fi
  done
  while read -r unit; do
    if systemctl is-active --quiet "$unit"; then echo "restart $unit with the spec's unit file"; fi
  done < <(own_services)
  if writes_below /etc/ssh/; then echo "restart sshd with the spec's files"; fi
  if [[ -d /etc/cloud && ! -e /etc/cloud/cloud-init.disabled ]]; then echo "disable cloud-init"; fi
  if [[ $ROLE == worker && -d /var/lib/cloud/instances ]]; then echo "delete the user-data that cloud-init has stored"; fi
  if systemctl is-active --quiet "$RUNTIME_SERVICE"; then echo "restart $RUNTIME_SERVICE with the spec's configuration"; fi
  if [[ $RUNTIME != docker ]] && command -v dockerd >/dev/null; then echo "install $RUNTIME, which may replace or break Docker"; fi
}

preview_system() {
  if [[ $DISABLES_SWAP == true ]] && { grep -qs '^/' /proc/swaps || grep -Eqs '^[^#]+\sswap(\s|$)' /etc/fstab; }; then
    echo "disable swap"
  fi
  if [[ $SELINUX && -f /etc/selinux/config ]] && ! grep -qx "SELINUX=$SELINUX" /etc/selinux/config; then
    echo "set SELinux to $SELINUX"
  fi
  if ((${#SOURCES_OFF[@]})); then echo "disable all package sources that the spec does not have, in favour of its mirror"; fi
  if has_unfinished_kubeadm; then echo "undo the unfinished kubeadm of the earlier install.sh"; fi
  echo "install Kubernetes $KUBERNETES_VERSION and $RUNTIME"
  if [[ $UPDATES_WITH ]]; then echo "upgrade all packages, and reboot if they need it"; fi
  if ((${#KERNEL_ARGUMENTS[@]})); then echo "reboot with the kernel arguments ${KERNEL_ARGUMENTS[*]}"; fi
}

preview_disks() {
  local line device directory
  for device in "${MOUNTS_FORMAT[@]}"; do echo "format $device if it is blank"; done
  for line in "${MOUNTS_SELECTED[@]}"; do echo "format a blank disk that matches the diskSelector of ${line%% *}"; done
  for line in "${MOUNTS[@]}"; do
    read -r device directory _ <<<"$line"
    if ! mountpoint -q "$directory" && [[ $(ls -A "$directory" 2>/dev/null) ]]; then
      echo "mount $device at $directory, which hides the files there"
    fi
  done
}

preview() {
  echo "This script makes $(uname -n) (${ADDRESSES[0]}) the $ROLE node $NODE_NAME of the cluster $CLUSTER. It will:"
  {
    if [[ $(uname -n) != "$NODE_NAME" ]]; then echo "change the hostname to $NODE_NAME"; fi
    preview_files
    preview_apt_sources
    preview_users
    preview_firewall
    preview_services
    preview_system
    preview_disks
  } | sed 's/^/  - /'
  echo "Replaced files are saved in $ORIGINALS/files. There is no uninstaller."
}

# confirm: a run that was interrupted may have changed the hostname, so the one before the first run is accepted too.
confirm() {
  local answer=$CONFIRMED names
  names=("$(uname -n)")
  if was_delivered; then names+=("$(<"$INSTALL/hostname")"); fi
  if [[ ! $answer ]]; then
    [[ -t 0 ]] || refuse "there is no terminal to confirm this. Use ssh -t, or add --hostname=NAME with this machine's current hostname"
    read -r -p "Type this machine's current hostname to continue: " answer || refuse "the installation was not confirmed"
  fi
  if [[ ! $answer ]] || ! is_among "${answer,,}" "${names[@],,}"; then refuse "this machine's hostname is ${names[0]}, not '$answer'"; fi
}
