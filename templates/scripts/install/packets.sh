# shellcheck shell=bash
# Imitates the node's network in temporary network namespaces, and sends the cluster's traffic through it. The namespace
# "node" has NICs with the names of the machine's. Behind each one that the traffic uses is a namespace for the other
# nodes or the pods. None of them is connected to a real network.

# in_namespace NAME COMMAND...
in_namespace() { ip netns exec "muster-$$-$1" "${@:2}"; }

add_namespace() {
  ip netns add "muster-$$-$1"
  in_namespace "$1" ip link set lo up
}

delete_namespaces() {
  local file
  for file in "/run/netns/muster-$$-"*; do
    if [[ -e $file ]]; then ip netns delete "${file##*/}"; fi
  done
}

# nic_towards ADDRESS: prints the NIC that the machine would use. Without a route, that is the NIC with the node's address.
nic_towards() {
  local nic
  if is_among "$1" "${POD_ADDRESSES[@]}"; then echo "$POD_NIC" && return; fi
  nic=$(ip route get "$1" 2>/dev/null | sed -nE 's/.* dev ([^ ]+).*/\1/p') || :
  if [[ ! $nic || $nic == lo ]]; then read -r _ nic _ <<<"$(ip -o address show to "${ADDRESSES[0]}")"; fi
  echo "$nic"
}

# add_address NAMESPACE NIC ADDRESS
add_address() {
  local options=()
  if [[ $3 == *:* ]]; then options=(nodad); fi
  in_namespace "$1" ip address add "$3" dev "$2" "${options[@]}"
}

# connect_nic NIC: both ends have the same MAC address and no ARP, so that packets need no gateway.
connect_nic() {
  local address settings=(address 02:00:00:00:00:01 arp off up)
  add_namespace "behind-$1"
  in_namespace node ip link add name "$1" type veth peer name uplink netns "muster-$$-behind-$1"
  in_namespace node ip link set dev "$1" "${settings[@]}"
  in_namespace "behind-$1" ip link set dev uplink "${settings[@]}"
  for address in "${ADDRESSES[@]}"; do add_address node "$1" "$address"; done
}

# add_host ADDRESS: adds another node or a pod.
add_host() {
  local nic
  nic=$(nic_towards "$1")
  if [[ ! -e /run/netns/muster-$$-behind-$nic ]]; then connect_nic "$nic"; fi
  add_address "behind-$nic" uplink "$1"
  in_namespace node ip route add "$1" dev "$nic"
  NAMESPACE_OF[$1]=behind-$nic
}

create_namespaces() {
  local address nic spare=0
  declare -gA NAMESPACE_OF=()
  add_namespace node
  in_namespace node sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward'
  if [[ ${ADDRESSES[*]} == *:* ]]; then in_namespace node sh -c 'echo 1 >/proc/sys/net/ipv6/conf/all/forwarding'; fi
  for address in "${ADDRESSES[@]}"; do
    add_address node lo "$address"
    NAMESPACE_OF[$address]=node
  done
  for address in $(printf '%s\n' "${NEEDED_TRAFFIC[@]}" | awk '{ print $1; print $2 }' | sort -u); do
    if [[ ! ${NAMESPACE_OF[$address]} ]]; then add_host "$address"; fi
  done
  for nic in $(ip -o link show | sed -E 's/^[0-9]+: ([^:@]+).*/\1/'); do # nft rejects some rules about a missing NIC
    if in_namespace node ip link show dev "$nic" &>/dev/null; then continue; fi
    in_namespace node ip link add name "$nic" type veth peer name "muster$((++spare))"
  done
}

# packets_received NAMESPACE: prints the counters of TCP segments, and of UDP packets to closed ports.
# shellcheck disable=SC2016 # awk expands it
packets_received() {
  in_namespace "$1" sh -c 'cat /proc/net/snmp*' |
    awk '$1 == "Tcp:" { tcp = $11 } $1 == "Udp:" { udp = $3 } $1 == "Udp6NoPorts" { udp6 = $2 } END { print tcp, udp, udp6 }'
}

# add_route FROM TO: selects the source address, because a namespace may hold several hosts.
add_route() {
  if [[ ${NAMESPACE_OF[$1]} != node ]]; then in_namespace "${NAMESPACE_OF[$1]}" ip route replace "$2" dev uplink src "$1"; fi
}

# send_packet FROM TO PORT/PROTOCOL: prints a line if the packet is blocked. Nothing listens, so TCP's reply is a reset.
# The kernel's counters decide, because the sender cannot tell that reply from a firewall's.
send_packet() {
  local sender=${NAMESPACE_OF[$1]} receiver=${NAMESPACE_OF[$2]} requests replies limit source=$1
  add_route "$1" "$2"
  add_route "$2" "$1"
  requests=$(packets_received "$receiver")
  replies=$(packets_received "$sender")
  for limit in 0.3 3 30; do # on a busy machine, the time may be up before bash has started
    if [[ $(in_namespace "$sender" timeout "$limit" bash -c "echo started; echo 2>&- >/dev/${3#*/}/$2/${3%/*}") ]]; then break; fi
  done
  if [[ $(packets_received "$receiver") != "$requests" && ($3 == */udp || $(packets_received "$sender") != "$replies") ]]; then return; fi
  if is_among "$1" "${POD_ADDRESSES[@]}"; then source="a pod ($1 on $POD_NIC)"; fi
  echo "blocked $3 from $source to $2"
}

# send_needed_traffic: stops after ten blocked packets, because each one takes its time.
send_needed_traffic() {
  local traffic from to port blocked count=0
  for traffic in "${NEEDED_TRAFFIC[@]}"; do
    read -r from to port <<<"$traffic"
    blocked=$(set -e && send_packet "$from" "$to" "$port")
    if [[ ! $blocked ]]; then continue; fi
    echo "$blocked"
    if ((++count == 10)); then echo "blocked and possibly more" && return; fi
  done
}
