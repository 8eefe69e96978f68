#!/bin/bash
# node-addresses.sh wait|kubelet CONTROL_PLANE [IPV4 [IPV6]]: waits until this machine has an address of each family. It finds those
# that the spec does not give: the IPv4 address with which the machine reaches the control plane, and an IPv6 address of the same card.
# With kubelet it passes them to the kubelet, which would report only one by itself.
set -eo pipefail
mode=$1 peer=$2 four=$3 given=$4 flags=/var/lib/kubelet/kubeadm-flags.env
if [[ $mode == kubelet && ! -s $flags ]]; then exit; fi # kubeadm has not run yet
fail() { echo "$*" && exit 1; }
addresses() { ip -o address show scope global | awk '{ all = all (all ? ", " : "") $4 " on " $2 } END { print all ? all : "none" }'; }

[[ $four ]] || four=$(grep -Eos '^[0-9.]+' /var/lib/muster/node-ip) || # see node-ip.sh
  four=$(ip -4 -o route get "$peer" | sed -n 's/.* src \([^ ]*\).*/\1/p')
read -r _ card _ < <(ip -4 -o address show to "$four") || fail "this machine does not have the address $four. It has: $(addresses)"

# cloud-init tells NetworkManager to ignore routers. Linux itself ignores them too, because the machine forwards packets.
if [[ ! $(ip -6 route show default) ]] && connection=$(nmcli -g GENERAL.CON-PATH device show "$card" 2>/dev/null) && [[ $connection ]]; then
  case $(nmcli -g ipv6.method connection show apath "$connection") in
  auto | dhcp) ;;
  *) nmcli connection modify "$(nmcli -g connection.uuid connection show apath "$connection")" ipv6.method auto &&
    nmcli device reapply "$card" ;;
  esac
fi

# usable: prints the IPv6 address. Temporary addresses do not count. Private ones (fd) come first, because a provider may change the others.
usable() {
  if [[ $given ]]; then set -- to "$given"; else set -- dev "$card" primary -deprecated; fi
  ip -6 -o address show "$@" scope global -tentative | sed 's|.* inet6 \([^/ ]*\).*|\1|' | LC_ALL=C sort -r | sed -n 1p
}

until six=$(usable) && [[ $six ]]; do
  if [[ $given && $(ip -6 address show to "$given" dadfailed) ]]; then fail "another machine has the address $given"; fi
  if ((SECONDS >= ${MUSTER_ADDRESS_WAIT:-30})); then
    [[ $given ]] && fail "this machine does not have the address $given:" \
      "it needs a static network in the spec, or a router that gives it. It has: $(addresses)"
    fail "no router has given $card an IPv6 address: let one announce a network, or write the node's addresses and a static network"
  fi
  sleep 0.5
done
echo "this machine has the addresses $four and $six"

if [[ $mode == kubelet ]] && ! grep -qF -- "--node-ip=$four,$six\"" "$flags"; then
  sed -E "/^KUBELET_KUBEADM_ARGS=/ { s/ ?--node-ip=[^ \"]*//; s/\"\$/ --node-ip=$four,$six\"/ }" "$flags" >"$flags.muster-new"
  sync "$flags.muster-new"
  mv -fT "$flags.muster-new" "$flags"
fi
