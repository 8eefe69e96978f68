#!/usr/bin/env bash
# Plays a Debian 13 host on which libvirt was just installed, without systemd and control groups. It has the user reader, who may
# sudo. TestCloud_Libvirt starts it as the first process of new mount, process and network namespaces, and enters them.
#
#   test/e2e/machines/cloud/libvirt-host.sh LAYER:ROOT FOLDER
set -euo pipefail

layers=${1:?usage: libvirt-host.sh LAYER:ROOT FOLDER}
folder=${2:?usage: libvirt-host.sh LAYER:ROOT FOLDER}

# The files in FOLDER/upper are laid over the rest.
mkdir -p "$folder"/{upper,work,root}
mount -t overlay overlay -o "lowerdir=$layers,upperdir=$folder/upper,workdir=$folder/work" "$folder/root"
cd "$folder/root"

# Only this namespace's network interfaces can be changed through /sys, and the nodes in /dev are the host's own copies.
mount -t proc proc proc
mount -t tmpfs -o mode=755 tmpfs run
mount -t sysfs sysfs sys
mount --bind sys/devices/virtual/net sys/devices/virtual/net
mount -o remount,bind,ro sys
mount -t tmpfs -o mode=755 tmpfs dev
mkdir dev/{net,pts,shm}
cp -a /dev/{null,zero,full,random,urandom,tty} dev
mknod -m 666 dev/net/tun c 10 200
mount -t devpts -o ptmxmode=666,mode=620,gid=5 devpts dev/pts
ln -s pts/ptmx dev/ptmx
ln -s /proc/self/fd dev/fd
mkdir -p run/lock run/systemd/resolve
cp /etc/resolv.conf run/systemd/resolve/stub-resolv.conf
ip link set lo up

# libvirt enters the mount namespaces of its machines, which would end a chroot.
pivot_root . mnt
exec /usr/bin/env -i PATH=/usr/sbin:/usr/bin bash -ec '
  umount --lazy /mnt
  useradd --uid 1000 --no-create-home reader
  chown -R reader: /home/reader
  echo "reader ALL=(ALL) NOPASSWD:ALL" >/etc/sudoers.d/reader
  cat /usr/local/share/ca-certificates/*.crt >>/etc/ssl/certs/ca-certificates.crt
  virtlogd --daemon
  libvirtd --daemon
  touch /home/reader/started
  sleep infinity & wait'
