#!/usr/bin/env bash
# Builds an initramfs that runs Ignition and takes away the flag of the first boot, with services in the shape of Flatcar's. The power goes
# when it would start the system on the disk. Must run as root.
#
#   test/e2e/machines/flatcar/initramfs.sh build/e2e/flatcar/disk build/tools/ignition build/e2e/flatcar/initramfs.img
set -euo pipefail

usage='usage: initramfs.sh DISK_FOLDER IGNITION TARGET'
disk=$(realpath "${1:?$usage}")
ignition=$(realpath "${2:?$usage}")
target=${3:?$usage}
here=$(cd "$(dirname "$0")" && pwd)

# As the first process of its own namespaces, so that mounts go with it, however it ends.
if [ $$ -ne 1 ]; then exec unshare --mount --propagation private --pid --fork --kill-child "$0" "$@"; fi

tree=$(realpath "$(mktemp -d "$target.XXXX")")
trap 'umount --quiet "$tree/root" || :; rm -rf --one-file-system "$tree"' EXIT
mkdir "$tree"/{root,initramfs}
mount -o loop,ro "$disk/disk.raw" "$tree/root"
(
  cd "$tree/initramfs"
  mkdir -p dev proc run sys sysroot tmp usr/etc var
  for name in bin sbin lib lib64; do ln -s "usr/$name" .; done
  (cd "$tree/root" && tar -c --exclude='usr/lib/modules/*/kernel/*/*' --exclude=usr/share --exclude=etc/extensions usr etc) | tar -x
  (cd "$tree/root" && tar -c usr/lib/modules/*/kernel/{crypto,fs,lib,arch/x86/crypto,drivers/{block,firmware,virtio}}) | tar -x
  cp -r etc/. usr/etc
  rm -rf etc/systemd/system usr/etc/machine-id
  cp usr/lib/os-release etc/initrd-release
  ln -s usr/lib/systemd/systemd init
  cp "$ignition" usr/bin/ignition
  cp -r --no-preserve=ownership "$here/initramfs/." .
  mkdir -p usr/lib/systemd/system/initrd.target.requires
  ln -s ../ignition-quench.service usr/lib/systemd/system/initrd.target.requires/
  find . | cpio --quiet -o -H newc
) >"$tree/initramfs.img"
umount "$tree/root"
mv "$tree/initramfs.img" "$target"
