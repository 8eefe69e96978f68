#!/usr/bin/env bash
# Builds the disk of the machine that gets its document from QEMU: the root of the other machines that Ignition sets up,
# with the kernel of the cloud-init machine, whose initramfs also has Ignition's engine. Must run as root.
#
#   test/e2e/machines/flatcar/disk.sh build/e2e/flatcar/root build/e2e/disk build/tools/ignition build/e2e/flatcar/disk
#
# The target folder gets disk.raw, vmlinuz and initrd.img.
set -euo pipefail

usage='usage: disk.sh ROOT DISK_FOLDER IGNITION TARGET_FOLDER'
root=${1:?$usage}
disk=${2:?$usage}
ignition=${3:?$usage}
target=${4:?$usage}

# As the first process of its own namespaces, so that mounts go with it, however it ends.
if [ $$ -ne 1 ]; then exec unshare --mount --propagation private --pid --fork --kill-child "$0" "$@"; fi

rm -rf --one-file-system "$target.new"
mkdir -p "$target.new"/{tree,debian,initramfs}
cd "$target.new"
here=$OLDPWD
mount -o loop,ro "$here/$disk/disk.raw" debian
cp "$here/$disk/vmlinuz" .

cp -a "$here/$root/." tree
# That service does what only a container needs.
rm tree/usr/lib/systemd/system/container-host.service tree/usr/lib/systemd/system/sysinit.target.wants/container-host.service
cp -a debian/usr/lib/modules/. tree/usr/lib/modules

# In the initramfs: the engine with its libraries, the kernel's module for QEMU's configuration, and what starts it when
# the disk is mounted. All of it lies below usr: /lib is a link there, and a folder would take its place.
modules=$(cd debian/usr/lib/modules && echo *)
mkdir -p initramfs/{usr/bin,scripts/local-bottom}
cp "$here/$ignition" initramfs/usr/bin/ignition
ldd "$here/$ignition" | grep -o '/[^ ]*' | while read -r library; do
  file=initramfs/usr/${library#/usr/}
  mkdir -p "${file%/*}"
  cp -L "$library" "$file"
done
find debian/usr/lib/modules -name 'qemu_fw_cfg.ko*' | while read -r module; do
  mkdir -p "initramfs/usr/lib/modules/$modules"
  cp "$module" "initramfs/usr/lib/modules/$modules/"
done
cat >initramfs/scripts/local-bottom/ignition <<'END'
#!/bin/sh
if [ "$1" = prereqs ]; then exit; fi
if [ -e /root/etc/ignited ]; then exit; fi
export PATH=/usr/bin:/usr/sbin:/bin:/sbin
insmod /usr/lib/modules/"$(uname -r)"/qemu_fw_cfg.ko*
mount -o remount,rw /root
read -r begin rest </proc/uptime
for stage in fetch files; do
  if ! ignition -platform qemu -stage "$stage" -root /root -log-to-stdout; then
    echo "ignition: $stage FAILED"
    poweroff -f
  fi
done
read -r end rest </proc/uptime
echo "ignition: done after $((${end%.*} - ${begin%.*})) s"
: >/root/etc/ignited
END
cat >initramfs/scripts/local-bottom/ORDER <<'END'
/scripts/local-bottom/ignition "$@"
[ -e /conf/param.conf ] && . /conf/param.conf
END
chmod 0755 initramfs/scripts/local-bottom/ignition
# The kernel unpacks one archive after the other.
{ cat "$here/$disk/initrd.img"; (cd initramfs && find . | cpio --quiet -o -H newc | gzip); } >initrd.img

umount debian
truncate --size=10G disk.raw
mke2fs -q -t ext4 -L root -E assume_storage_prezeroed=1 -d tree disk.raw
cd "$here"
rm -rf --one-file-system "$target.new"/{tree,debian,initramfs}

rm -rf "$target.old"
[ ! -e "$target" ] || mv "$target" "$target.old"
mv "$target.new" "$target"
rm -rf "$target.old"
