#!/usr/bin/env bash
# Builds linux, initrd and root.img of a Debian 13 with systemd and the packages of the recipes. It has no cloud-init: the
# initrd unpacks the archive on the second disk, and runs /start from it. A unit can run /job. Must run as root.
#
#   test/e2e/disks/image.sh build/disks
set -euo pipefail

target=${1:?usage: image.sh FOLDER}
work=$(mktemp -d)
trap 'rm -rf --one-file-system "$work"' EXIT
root=$work/root tree=$work/tree
packages=systemd,udev,dbus,kmod,fdisk,e2fsprogs,xfsprogs,mdadm,lvm2,cryptsetup-bin,systemd-cryptsetup,netplan.io,iproute2,busybox-static
packages+=,nftables

# The kernel is only unpacked, which spares building an initramfs.
# shellcheck disable=SC2016 # for the hook's shell
kernel='export APT_CONFIG="$MMDEBSTRAP_APT_CONFIG"; cd "$1/tmp" &&
  apt-get -qq download "$(apt-cache depends linux-image-cloud-amd64 | sed -n "s/.*Depends: linux-image/linux-image/p")" &&
  dpkg-deb -x linux-image*.deb "$1"'
unshare --mount mmdebstrap --quiet --mode=root --variant=essential --aptopt='Acquire::Languages "none"' --dpkgopt=force-unsafe-io \
  --include="$packages" --customize-hook="$kernel" trixie "$root" \
  "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $("${0%/*}"/../../tools/debian-mirror.sh) trixie main"
rm -f "$root"/etc/{resolv.conf,hostname}
version=$(ls "$root/usr/lib/modules")
chroot "$root" depmod "$version"
cat >"$root/etc/systemd/system/job.service" <<'END'
[Unit]
Wants=systemd-networkd.service
After=systemd-networkd.service
SuccessAction=poweroff-force
FailureAction=poweroff-force
[Service]
Type=oneshot
ExecStart=/bin/bash -e /job
StandardOutput=tty
END
chroot "$root" systemctl --quiet --root=/ mask ldconfig.service systemd-{hwdb-update,journal-catalog-update,firstboot}.service timers.target

mkdir -p "$tree"/{dev,new} "$target"
cp "$root/usr/bin/busybox" "$tree"
number=10
for module in $(chroot "$root" modprobe -S "$version" -a --show-depends virtio_pci virtio_blk | awk '/^insmod/ && !s[$2]++ {print $2}'); do
  xz -dcf "$root$module" >"$tree/$number.ko"
  number=$((number + 1))
done
cat >"$tree/init" <<'END'
#!/busybox sh
for module in /*.ko; do /busybox insmod $module; done
/busybox mount -t devtmpfs dev /dev
/busybox mount -t ext4 /dev/vda /new
/busybox tar -C /new -xf /dev/vdb
exec /busybox switch_root /new /bin/bash /start
END
chmod +x "$tree/init"
(cd "$tree" && find . | ./busybox cpio -o -H newc) >"$target/initrd"
cp "$root"/boot/vmlinuz-* "$target/linux"
mkfs.ext4 -q -d "$root" "$work/root.img" 1G
mv "$work/root.img" "$target/root.img"
