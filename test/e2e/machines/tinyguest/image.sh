#!/usr/bin/env bash
# Builds a disk that boots in seconds under emulation: Debian 13's cloud kernel, BusyBox, Dropbear and udevadm in an
# initrd. It is for BIOS on amd64, and for UEFI on arm64. Must run as root.
#
#   test/e2e/machines/tinyguest/image.sh amd64 build/tinyguest/amd64.img
set -euo pipefail

usage='usage: image.sh ARCHITECTURE TARGET'
architecture=${1:?$usage}
target=${2:?$usage}
here=$(dirname "$0")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
root=$work/root tree=$work/tree disk=$work/disk

mmdebstrap --quiet --mode=root --variant=extract --architectures="$architecture" --aptopt='Acquire::Languages "none"' \
  --include="busybox-static,dropbear-bin,udev,systemd-boot-efi,linux-image-cloud-$architecture" trixie "$root" \
  "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $("$here"/../../../tools/debian-mirror.sh) trixie main"

mkdir -p "$tree"/{bin,lib,modules,etc/dropbear,dev,proc,sys,run,root,disk}
ln -s lib "$tree/lib64"
# with_libraries FILE FOLDER
with_libraries() {
  local library
  cp -L "$1" "$tree/$2/"
  for library in $(readelf -d "$1" | sed -n 's/.*NEEDED.*\[\(.*\)\]/\1/p'); do
    [[ -e $tree/lib/$library ]] || with_libraries "$(find "$root/usr/lib" -name "$library" -print -quit)" lib
  done
}
for binary in bin/busybox bin/udevadm sbin/dropbear; do with_libraries "$root/usr/$binary" bin; done

# with_needs MODULE: those that it needs come first in the list. One that is built in has no file.
with_needs() {
  local file need
  file=$(find "$root/usr/lib/modules" -name "${1//[-_]/[-_]}.ko.xz")
  [[ $file && ! -e $tree/modules/$1 ]] || return 0
  xz -dc "$file" >"$tree/modules/$1"
  for need in $(tr '\0' '\n' <"$tree/modules/$1" | sed -n 's/^depends=//p' | tr , ' '); do with_needs "$need"; done
  echo "$1" >>"$tree/modules/order"
}
for module in virtio_pci virtio_net virtio_blk virtio-rng vxlan button evdev qemu_fw_cfg vfat nls_cp437 nls_ascii; do
  with_needs "$module"
done
install -m 755 "$here/init" "$tree/init"
(cd "$tree" && find . | cpio --quiet -o -H newc) >"$work/initrd"

truncate -s 128M "$disk"
mkfs.vfat "$disk" >/dev/null
mcopy -i "$disk" "$root"/boot/vmlinuz-* ::linux
mcopy -i "$disk" "$work/initrd" ::initrd
if [[ $architecture == amd64 ]]; then
  echo 'default linux initrd=initrd console=ttyS0 quiet mitigations=off' | mcopy -i "$disk" - ::syslinux.cfg
  syslinux --install "$disk"
else
  mmd -i "$disk" ::EFI ::EFI/BOOT ::loader ::loader/entries
  mcopy -i "$disk" "$root/usr/lib/systemd/boot/efi/systemd-bootaa64.efi" ::EFI/BOOT/BOOTAA64.EFI
  printf 'linux /linux\ninitrd /initrd\noptions quiet mitigations=off\n' | mcopy -i "$disk" - ::loader/entries/tiny.conf
fi
mkdir -p "$(dirname "$target")"
cp --sparse=always "$disk" "$target.new"
mv "$target.new" "$target"
