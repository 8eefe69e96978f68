#!/usr/bin/env bash
# Turns a cloud image into what an installer leaves: an OS without cloud-init, netplan and systemd-networkd.
# common/install.sh runs it after it has installed the packages. Must run as root.
#
#   test/e2e/machines/installed/shape.sh ifupdown|rocky DISK
set -euo pipefail

usage='usage: shape.sh ifupdown|rocky DISK'
kind=${1:?$usage}
disk=${2:?$usage}
here=$(dirname "$0")

env -i PATH=/usr/sbin:/usr/bin chroot "$disk" dpkg --purge cloud-init netplan.io >/dev/null
rm -rf "$disk/etc/cloud"
systemctl --root="$disk" --quiet disable systemd-networkd.service systemd-networkd.socket systemd-networkd-wait-online.service
if [ "$kind" = rocky ]; then
  systemctl --root="$disk" --quiet disable firewalld.service
  install -m 644 -t "$disk/etc/NetworkManager/conf.d" "$here/../network-manager/files/etc/NetworkManager/conf.d/container.conf"
  printf '%s\n' 'NAME="Rocky Linux"' 'ID="rocky"' 'ID_LIKE="rhel centos fedora"' 'VERSION_ID="9.6"' >"$disk/usr/lib/os-release"
  "$here/../apply/dnf.sh" "$disk"
fi
