#!/usr/bin/env bash
# Builds the disk of the machine that QEMU boots: the root of the other machines with a kernel and what only a machine
# of its own needs, Kubernetes laid over it, and the container images in containerd's store, where importing them would
# take an emulated machine minutes. A root without containerd keeps the archives, for the runtime that the machine
# installs. Must run as root.
#
#   test/e2e/machines/common/disk.sh build/e2e/root build/e2e/layer build/e2e/disk systemd-timesyncd nftables
#
# The target folder gets disk.raw, a sparse ext4 without partitions, and the kernel and initrd that lie on it as well.
# Most cases give these two to QEMU. grub.img is the core of the disk's GRUB, which QEMU can start in their place.
set -euo pipefail

usage='usage: disk.sh ROOT LAYER TARGET_FOLDER [PACKAGE...]'
root=${1:?$usage}
layer=${2:?$usage}
target=${3:?$usage}

# As the first process of its own namespaces, so that mounts and processes go with it, however it ends.
if [ $$ -ne 1 ]; then exec unshare --mount --propagation private --pid --fork --kill-child "$0" "$@"; fi

tree=$target.new/tree
log=$(mktemp)
ended() {
  local rc=$?
  if [ $rc -ne 0 ]; then cat "$log" >&2; fi
  rm -f "$log"
  rm -rf --one-file-system "$target.new"
}
trap ended EXIT
trap 'exit 1' INT TERM

# The nodes in /dev are the tree's own and /sys is read-only: nothing of this machine can be written or removed through the tree.
mount_kernels() {
  mount -t proc proc "$tree/proc"
  mount -t sysfs -o ro sysfs "$tree/sys"
  mount -t tmpfs tmpfs "$tree/run"
  mount -t tmpfs tmpfs "$tree/tmp"
  mount -t tmpfs -o mode=755 tmpfs "$tree/dev"
  mknod -m 666 "$tree/dev/null" c 1 3
  mknod -m 666 "$tree/dev/zero" c 1 5
  mknod -m 666 "$tree/dev/random" c 1 8
  mknod -m 666 "$tree/dev/urandom" c 1 9
  ln -s /proc/self/fd "$tree/dev/fd"
}

# A kernel, and the packages that the caller names: what the profile's base has and a container does not need. Nothing
# is started, since systemd does not run in here.
install_packages() {
  local mirror apt=(env DEBIAN_FRONTEND=noninteractive chroot "$tree" apt-get --quiet --yes)
  mkdir -p "$tree/run/systemd/resolve"
  cp /etc/resolv.conf "$tree/run/systemd/resolve/stub-resolv.conf"
  mirror=$("${0%/*}"/../../../tools/debian-mirror.sh)
  echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror bookworm main" >"$tree/etc/apt/sources.list"
  "${apt[@]}" update
  "${apt[@]}" --no-install-recommends -o DPkg::Options::=--force-unsafe-io install linux-image-cloud-amd64 initramfs-tools zstd \
    grub-pc-bin grub2-common "$@"
  "${apt[@]}" clean
  rm -rf "$tree"/var/lib/apt/lists/*
}

# update-grub cannot run in here, because it looks for the device of the root. So the first grub.cfg is written by hand, with the
# arguments that update-grub takes from /etc/default/grub on the machine. It writes ro before them, and this root has no fstab that
# would make it writable later.
install_grub() {
  local arguments='rw console=ttyS0 mitigations=off no_timer_check nowatchdog tsc=reliable'
  mkdir -p "$tree/boot/grub"
  cp -r "$tree/usr/lib/grub/i386-pc" "$tree/boot/grub/"
  printf '%s\n' GRUB_TIMEOUT=0 GRUB_TERMINAL=console "GRUB_CMDLINE_LINUX=\"$arguments\"" GRUB_CMDLINE_LINUX_DEFAULT=consoleblank=0 \
    >"$tree/etc/default/grub"
  printf '%s\n' "linux /vmlinuz root=LABEL=root $arguments consoleblank=0" 'initrd /initrd.img' boot >"$tree/boot/grub/grub.cfg"
  chroot "$tree" grub-mkimage --format=i386-pc --prefix='(hd0)/boot/grub' biosdisk ext2 >"$target.new/grub.img"
}

# By the machine's own containerd.
import_images() {
  local containerd archive try
  chroot "$tree" /usr/bin/containerd &
  containerd=$!
  for ((try = 0; try < 100; try++)); do
    if chroot "$tree" ctr version; then break; fi
    sleep 0.1
  done
  for archive in "$tree"/opt/images/*.tar; do
    chroot "$tree" ctr --namespace k8s.io images import "/opt/images/${archive##*/}"
  done
  kill "$containerd"
  wait "$containerd"
  rm -rf "$tree/opt/images"
}

rm -rf --one-file-system "$target.new"
mkdir -p "$target.new"
cp -a "$root" "$tree"
rm "$tree/etc/systemd/system/container-host.service" "$tree/etc/systemd/system/sysinit.target.wants/container-host.service"
mount_kernels
{
  install_packages "${@:4}"
  install_grub
  cp -a "$layer/." "$tree/"
  if [ -e "$tree/usr/bin/containerd" ]; then import_images; fi
} >"$log" 2>&1
umount "$tree"/{tmp,run,sys,proc,dev}

cp -L "$tree/vmlinuz" "$tree/initrd.img" "$target.new/"
truncate --size=10G "$target.new/disk.raw"
mke2fs -q -t ext4 -L root -E assume_storage_prezeroed=1 -d "$tree" "$target.new/disk.raw" >"$log" 2>&1
rm -rf --one-file-system "$tree"

rm -rf "$target.old"
[ ! -e "$target" ] || mv "$target" "$target.old"
mv "$target.new" "$target"
rm -rf "$target.old"
