# shellcheck shell=bash
step "waiting for this machine's IP address" \
  "check the NIC, and its DHCP reservation or the platform's network settings. If the node's address in the spec is wrong, render again"

# This step is not in the phase prepare, because a unit that starts after that phase may add the address, as for a VPN.
# The address is read from the kubelet's flag node-ip, which kubeadm writes on one or two lines, depending on its version.
ADDRESS=$(grep -A1 -E '^ *(node-ip:|- name: node-ip$)' "$KUBEADM_JOIN" | grep -Eo '([0-9]+\.){3}[0-9]+' | sed -n 1p)

# has_address: a local route also counts, because programs can listen on its addresses.
has_address() { [[ $(ip -4 -o address show to "$ADDRESS" && ip -4 route show table local type local match "$ADDRESS") ]]; }

# may_lack_address: the rendezvous and etcd listen on a control plane's address. A worker joins without its address, which may
# be a 1:1 NAT's, or be added by commands.after or a pod.
may_lack_address() { [[ $ROLE == worker || $(</proc/sys/net/ipv4/ip_nonlocal_bind) == 1 ]]; }

# An image without ip cannot be checked. kubeadm does not need that program any more.
done_already() { ! command -v ip >/dev/null || [[ ! $ADDRESS || -e $STATE/address.missing ]] || has_address; }

# shellcheck disable=SC2154 # try is the runner's
run_step() {
  local found problem
  waiting "the IP address $ADDRESS"
  if WAIT=$((WAIT / 10)) wait_for has_address; then return; fi
  found=$(ip -o address show scope global | awk '{ printf "%s%s on %s", (NR > 1 ? ", " : ""), $4, $2 }')
  problem="this machine does not have its IP address $ADDRESS. It has: ${found:-none}"
  if ((try < 3)) || ! may_lack_address; then echo "$problem" && return 1; fi
  say "$LABEL: warning: $problem. Joining anyway; the kubelet reports no IP address until the machine has $ADDRESS"
  commit address.missing "$ADDRESS"
}
