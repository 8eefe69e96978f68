#!/usr/bin/env bash
# Makes a layer in which further packages are installed, to be laid over a root of root.sh. So machines that differ in a
# few packages share their root. Must run as root.
#
#   SUITE=trixie [THEN=SCRIPT] test/e2e/machines/common/install.sh ROOT TARGET_FOLDER PACKAGE...
#
# SCRIPT is a command that changes more. It runs after the installation, with the whole disk as its last argument.
set -euo pipefail

usage='usage: install.sh ROOT TARGET_FOLDER PACKAGE...'
root=${1:?$usage}
target=${2:?$usage}

# As the first process of its own namespaces, so that its mounts go with it.
if [ $$ -ne 1 ]; then exec unshare --mount --propagation private --pid --fork --kill-child --mount-proc "$0" "$@"; fi

shift 2
work=$target.new
rm -rf "$work"
mkdir -p "$work"/{upper,work,disk}
"$(dirname "$0")"/../../../tools/apt-suite.sh "${SUITE:-bookworm}" "$work/apt"
cp "$root/var/lib/dpkg/status" "$work/apt/state/status"
APT_CONFIG=$work/apt/apt.conf apt-get -qq --yes --download-only --no-install-recommends install "$@"

disk=$work/disk
mount -t overlay overlay -o "lowerdir=$root,upperdir=$work/upper,workdir=$work/work" "$disk"
mount -t proc proc "$disk/proc"
mount -t tmpfs tmpfs "$disk/run"
mkdir "$disk/run/packages"
mount --bind "$work/apt/cache/archives" "$disk/run/packages"
# Packages start nothing, and take no settings from this machine.
install -m 755 <(printf '#!/bin/sh\nexit 101\n') "$disk/usr/sbin/policy-rc.d"
if ! env -i PATH=/usr/sbin:/usr/bin DEBIAN_FRONTEND=noninteractive unshare --net chroot "$disk" \
  sh -c 'apt-get --yes --no-install-recommends install /run/packages/*.deb' >"$work/log" 2>&1; then
  cat "$work/log" >&2
  exit 1
fi
rm "$disk/usr/sbin/policy-rc.d"
# shellcheck disable=SC2086 # a command with its arguments
if [ -n "${THEN:-}" ]; then $THEN "$disk"; fi
umount --recursive "$disk"

rm -rf "$target"
mv "$work/upper" "$target"
rm -rf "$work"
