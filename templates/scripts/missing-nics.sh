#!/bin/bash
# Says on the console which NICs of the spec are missing, every minute until they appear or the machine has joined.
# Each of NICS is a name or a MAC address.
# shellcheck source=/dev/null
. /etc/muster/node.conf || exit

has() { if [[ $1 == *:* ]]; then ip -o -d link | grep -F " $1 "; else ip link show dev "$1"; fi &>/dev/null; }

# say TEXT: writes to all consoles, as in lib.sh, which a machine without a network may not have.
say() {
  local ttys=
  echo "muster: $*" | tee -a /dev/console
  read -r ttys 2>/dev/null </sys/class/tty/console/active
  while [[ $ttys == *\ * ]]; do
    [[ -e /dev/${ttys%% *} ]] && echo "muster: $*" | timeout 2 tee -a "/dev/${ttys%% *}" &>/dev/null
    ttys=${ttys#* }
  done
}

sleep "${MUSTER_POLL:-10}" # udev finds and names the NICs
while [[ ! -e /var/lib/muster/bootstrap.done ]]; do
  missing=()
  for nic in "${NICS[@]}"; do has "$nic" || missing+=("$nic"); done
  if ((${#missing[@]} == 0)); then exit 0; fi
  found=$(ip -o link | sed -En 's|^[0-9]+: ([^:@]+).* link/ether ([^ ]+).*|\1 (\2)|p' | paste -sd' ')
  say "this machine has no NIC ${missing[*]}, which its spec names. It has: ${found:-none, or no driver for them}"
  say "  what to do: write one of these as network.interface or as the node's mac, render again, and boot with a blank disk"
  sleep "${MUSTER_MINUTE:-60}"
done
