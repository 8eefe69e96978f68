# shellcheck shell=bash
step "naming network interfaces" "ip link shows the names and MAC addresses of this machine, and netplan get those that it expects"

# cloud-init does not rename a NIC that the initramfs has brought up. So network-config finds NICs by their MAC address
# alone, and this step gives them their names. At later boots udev does that, by $NAMES. Each of NIC_NAMES is a name
# and a MAC address.
NAMES=/etc/netplan/60-muster-names.yaml

# nic_with MAC: prints the name of a NIC. Bonds, VLANs and bridges share the address of a NIC, and the NICs in a bond
# share one.
nic_with() {
  local name rest virtual='\\ +(vlan|bond|bridge) ' own='(permaddr|perm_hwaddr) ([0-9a-f:]+)' current='(link/ether) ([0-9a-f:]+)'
  while read -r _ name rest; do
    if [[ $rest =~ $virtual ]]; then continue; fi
    if [[ $rest =~ $own || $rest =~ $current ]] && [[ ${BASH_REMATCH[2]} == "$1" ]]; then echo "${name%%[@:]*}" && return; fi
  done < <(ip -oneline -details link show)
}

# rename_nic NAME NEW: a NIC that has the new name gets another one, as it does from cloud-init. An alternative name is
# removed.
rename_nic() {
  local index holder
  read -r index holder _ < <(ip -oneline link show dev "$2" 2>/dev/null) || :
  holder=${holder%%[@:]*}
  if [[ $holder == "$2" ]]; then
    rename_nic "$2" "rename${index%:}"
  elif [[ $holder ]]; then
    ip link property del dev "$holder" altname "$2"
  fi
  ip link set dev "$1" down
  ip link set dev "$1" name "$2"
  ip link set dev "$2" up
}

done_already() { recorded nic-names; }

run_step() {
  local entry name mac now settings=
  for entry in "${NIC_NAMES[@]}"; do
    read -r name mac <<<"$entry"
    if [[ ! -e /run/systemd/network/10-netplan-$name.network ]]; then
      say "$LABEL: netplan does not know $name: this machine has not got its network-config"
      continue
    fi
    settings+="    \"$name\": {set-name: \"$name\"}"$'\n'
    now=$(nic_with "$mac")
    if [[ ! $now ]]; then say "$LABEL: no NIC has the address $mac: it is called $name when it appears"; fi
    if [[ $now && $now != "$name" ]]; then rename_nic "$now" "$name"; fi
  done
  if [[ $settings ]]; then
    printf 'network:\n  version: 2\n  ethernets:\n%s' "$settings" | atomic_write "$NAMES" 600
    netplan apply
    wait_for online || say "$LABEL: this machine has no IP address after $WAIT s"
  fi
  commit nic-names
}

online() { [[ $(ip -oneline -4 address show scope global) ]]; }
