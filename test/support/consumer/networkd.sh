# shellcheck shell=bash
# Lets systemd-networkd of a sandbox set up the card CARD with the files of /run/consumer/network, and prints its addresses
# and routes. Without udev networkd takes a card only in a container, which it knows by these two signs.
set -euo pipefail

mount -t sysfs -o ro sysfs /sys
mkdir -p /run/systemd/netif/links /run/systemd/netif/leases
echo container-other >/run/systemd/container
chown -R systemd-network: /run/systemd/netif
echo 0123456789abcdef0123456789abcdef >/etc/machine-id # without one it sets up no card
cp -r /run/consumer/network/. /etc/systemd/network/
ip link add "$1" type veth peer name other
ip link set other up
/lib/systemd/systemd-networkd >/run/consumer/log 2>&1 &
for _ in $(seq 50); do
  [[ $(ip -4 route show dev "$1") != *default* ]] || break
  sleep 0.1
done
sleep 0.5
ip -4 -o address show dev "$1" | awk '{ print $4 }'
ip -4 route show dev "$1" | grep via
