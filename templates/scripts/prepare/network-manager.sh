# shellcheck shell=bash
step "giving NetworkManager the settings that cloud-init loses" "see nmcli device status, and journalctl -u NetworkManager"

# Each of NETWORK_SETTINGS is an interface, and the arguments of nmcli connection modify for it.

# connection_of INTERFACE: prints the UUID of its connection. One without a cable is not active, and is found by
# cloud-init's name for it.
connection_of() {
  local active
  active=$(nmcli -g GENERAL.CON-PATH device show "$1" 2>/dev/null) || :
  if [[ $active ]]; then nmcli -g connection.uuid connection show apath "$active" && return; fi
  nmcli -g UUID,NAME connection show | while IFS=: read -r uuid name; do
    if [[ ${name#* } == "$1" ]]; then echo "$uuid" && break; fi
  done
}

done_already() { recorded network-manager; }

# Nothing is taken down, because the machine might not get its network back.
run_step() {
  local call words uuid
  for call in "${NETWORK_SETTINGS[@]}"; do
    read -ra words <<<"$call"
    uuid=$(connection_of "${words[0]}")
    if [[ ! $uuid ]]; then
      say "$LABEL: NetworkManager has no connection for ${words[0]}: this machine has not got its network-config"
      continue
    fi
    nmcli connection modify uuid "$uuid" "${words[@]:1}"
    nmcli device reapply "${words[0]}" || say "$LABEL: ${words[0]} gets ${words[*]:1} when it comes up the next time"
  done
  sync
  commit network-manager
}
