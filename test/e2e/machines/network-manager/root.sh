#!/usr/bin/env bash
# Builds the root of the other machines with NetworkManager in place of systemd-networkd, and with firewalld and nft. cloud-init writes
# NetworkManager's own files there, as on Enterprise Linux 10. Must run as root.
#
#   test/e2e/machines/network-manager/root.sh build/e2e/network-manager/root
set -euo pipefail

target=${1:?usage: root.sh TARGET_FOLDER}
here=$(cd "$(dirname "$0")" && pwd)

"$here/../common/root.sh" "$target" containerd runc network-manager firewalld nftables
cp -r --no-preserve=ownership "$here/files/." "$target/"
systemctl --root="$target" --quiet disable systemd-networkd.service firewalld.service # debian12/machine.mk says why firewalld is off
