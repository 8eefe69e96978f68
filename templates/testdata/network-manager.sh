#!/bin/bash
# network-manager.sh FOLDER IPV6 ADDRESS ROUTER: lets Debian's NetworkManager set up the card lan0 in a network of its own, with IPV6 as
# its section for IPv6. Then it runs FOLDER/node-addresses.sh with ADDRESS, and prints the card's method and the default route of IPv6.
# If ROUTER is yes, a router announces fd00::/64. The program is only unpacked, because an installed one would take over this machine.
set -eu
if [[ ${5:-} != inside ]]; then
  if [[ ! -e $1/root ]]; then
    get() { (cd "$1" && apt-get -qq download network-manager libnm0 libndp0 2>/dev/null); }
    get "$1" || { apt-get -qq update && get "$1"; }
    for package in "$1"/*.deb; do dpkg -x "$package" "$1/root"; done
  fi
  exec unshare --net --mount --uts --pid --fork --mount-proc --kill-child bash "$0" "$@" inside
fi
cd "$1"
LD_LIBRARY_PATH=$PWD/root/usr/lib/$(uname -m)-linux-gnu:$PWD/root/lib/$(uname -m)-linux-gnu
export LD_LIBRARY_PATH PATH=$PWD/root/usr/bin:$PWD/root/usr/sbin:$PATH
mount -t sysfs -o ro sysfs /sys # so NetworkManager does not wait for udev
for folder in /run /var/lib; do mount -t tmpfs tmpfs $folder; done
mkdir /run/dbus /run/cards
cat >/run/nm.conf <<END
[main]
plugins=keyfile
dns=none
rc-manager=unmanaged
hostname-mode=none
auth-polkit=false
no-auto-default=*
[keyfile]
path=/run/cards
END
(umask 077 && cat >/run/cards/lan0.nmconnection) <<END
[connection]
id=lan0
type=ethernet
interface-name=lan0
[ipv4]
method=manual
address1=10.0.0.5/24
[ipv6]
addr-gen-mode=eui64
$2
END
echo 1 >/proc/sys/net/ipv6/conf/all/forwarding
ip netns add router
ip link add lan0 address 02:00:00:00:00:05 type veth peer name other address 02:00:00:00:00:01 netns router
ip -n router link set other up
if [[ $4 == yes ]]; then
  ip netns exec router python3 -c '
import contextlib, socket, time
s = socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6)
s.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
message = bytes.fromhex("86000000400007080000000000000000 030440c000000e1000000e1000000000 fd00" + 28 * "0")  # RFC 4861
while not time.sleep(0.3):
    with contextlib.suppress(OSError):  # until the cable is in
        s.sendto(message, ("ff02::1", 0, 0, socket.if_nametoindex("other")))' &
fi
dbus-daemon --session --address unix:path=/run/dbus/system_bus_socket --fork
NetworkManager --no-daemon --config /run/nm.conf --config-dir /run/none &>log &
for _ in {1..100}; do
  if [[ $(nmcli -g GENERAL.STATE device show lan0 2>/dev/null) == 100* ]]; then break; fi
  sleep 0.2
done
bash node-addresses.sh wait 10.0.0.1 10.0.0.5 "$3" || { cat log && exit 1; }
for _ in {1..20}; do [[ $(ip -6 route show default) ]] || sleep 0.2; done
echo "$(nmcli -g ipv6.method connection show lan0), $(ip -6 route show default | cut -d' ' -f1-3)"
