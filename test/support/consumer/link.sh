# shellcheck shell=bash
# See LinkState. Without udev, both daemons take a NIC only in a container, which they know by a read-only /sys.
set -euo pipefail

# await COMMAND...
await() {
  for _ in $(seq 600); do
    if "$@" >/dev/null 2>&1; then return; fi
    sleep 0.1
  done
  cat /run/log >&2
  return 1
}
has_address() { [[ $(ip "$1" -o address show dev "$2" scope "$3" -tentative) ]]; }

mount -t sysfs -o ro sysfs /sys
mkdir -p /run/dbus /run/systemd/netif/{links,leases}
chown -R systemd-network: /run/systemd/netif
echo container-other >/run/systemd/container
echo 0123456789abcdef0123456789abcdef >/etc/machine-id
cp -r /run/consumer/root/. /
find /etc/netplan /etc/NetworkManager/system-connections -type f -exec chmod 600 {} +
printf '[device-router]\nmatch-device=interface-name:router\nmanaged=false\n' >/etc/NetworkManager/conf.d/router.conf

# The kernel must not take an advertisement before the daemon has the NIC.
echo 0 >/proc/sys/net/ipv6/conf/default/accept_ra
echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad
ip link add eth0 type veth peer name router
ip link set router up
python3 - <<'END' &
import socket, time
s = socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6)
s.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
# RFC 4861, 4.2 and 4.6.2: a default router, and a prefix for SLAAC.
message = bytes.fromhex("86000000 40000708 00000000 00000000 030440c0 00000e10 00000e10 00000000 fd000001") + bytes(12)
while True:
    try:
        s.sendto(message, ("ff02::1", 0, 0, socket.if_nametoindex("router")))
    except OSError:  # the link is still down
        pass
    time.sleep(0.2)
END

if [[ $1 == NetworkManager ]]; then
  dbus-daemon --system --nosyslog 2>/dev/null
  NetworkManager --debug >/run/log 2>&1 &
  await nm-online --wait-for-startup --timeout 1
else
  if [[ $(ls /etc/netplan) ]]; then netplan generate 2>/dev/null; fi
  /lib/systemd/systemd-networkd >/run/log 2>&1 &
fi
await has_address -4 eth0 global
bash -eu /run/consumer/script >&2
await has_address -6 eth0 link
sleep 5
ip -o address show dev eth0 scope global
ip -4 route show dev eth0
ip -6 route show dev eth0
