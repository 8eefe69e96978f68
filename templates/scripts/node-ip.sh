# shellcheck shell=bash
# Chooses the InternalIP of a machine that has no address in the spec. The kubelet would take the NIC of the default
# route, which is the public one on many clouds. flannel, Calico and Cilium all use the InternalIP.
#
# $STATE/node-ip has the IP address and its NIC, or "none" if the choice is left to the kubelet.

# route_to_control_planes: prints the source address and the NIC. It ignores the API's endpoint, which may be a public
# load balancer.
route_to_control_planes() {
  local server pattern=' dev ([^ ]+) .*src ([^ ]+)'
  for server in "${RENDEZVOUS[@]}"; do
    if [[ $(ip -4 -o route get "${server%:*}") =~ $pattern ]]; then echo "${BASH_REMATCH[2]} ${BASH_REMATCH[1]}" && return; fi
  done
  echo "there is no route to the control planes" >&2
  return 1
}

# has_one_address: the kubelet then finds that address, and without --node-ip it also follows a new DHCP lease.
has_one_address() { [[ $(ip -4 -o address show scope global | wc -l) == 1 && $(ip -4 route show default) ]]; }

# current_route ADDRESS NIC: fails until that NIC is up, because the default route matches the control planes meanwhile.
current_route() {
  local route
  if [[ $(ip -4 -o address show to "$1") ]]; then echo "$1 $2" && return; fi
  route=$(route_to_control_planes) && [[ ${route#* } == "$2" ]] && echo "$route"
}

# set_node_ip: runs before each start of the kubelet, because a lease may have changed, or kubeadm has written the flags
# anew. The first start follows the enrolment, so the route works. A --node-ip from another source stays.
set_node_ip() {
  local old="" nic route flags
  if [[ ! -s $KUBELET_FLAGS ]] || recorded node-ip none; then return; fi
  if [[ -e $STATE/node-ip ]]; then
    read -r old nic <"$STATE/node-ip"
    route=$(WAIT=$((WAIT / 10)) wait_for current_route "$old" "$nic") || route="$old $nic"
  elif has_one_address; then
    commit node-ip none
    return
  else
    route=$(route_to_control_planes) || return
  fi
  flags=$(sed -E "s/--node-ip=$old([ \"])/--node-ip=${route% *}\1/" "$KUBELET_FLAGS") || return
  if [[ $flags != *--node-ip* ]]; then
    flags=$(sed -E "s/^KUBELET_KUBEADM_ARGS=\"/&--node-ip=${route% *} /" <<<"$flags") || return
  fi
  atomic_write "$KUBELET_FLAGS" "$(stat -c %a "$KUBELET_FLAGS")" <<<"$flags" && commit node-ip "$route"
}
