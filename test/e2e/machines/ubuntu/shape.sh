#!/usr/bin/env bash
# Gives a Debian 13 disk the shape of Ubuntu's cloud image. install.sh runs it when the packages of machine.mk are
# installed. Must run as root.
#
#   test/e2e/machines/ubuntu/shape.sh 26.04 DISK
set -euo pipefail

usage='usage: shape.sh 24.04|26.04 DISK'
release=${1:?$usage}
disk=${2:?$usage}
here=$(dirname "$0")

cp -r --no-preserve=ownership "$here/all/." "$disk/"
# Ubuntu's cloud images have these groups. useradd refuses a user with the name of one.
for group in admin netdev lxd; do chroot "$disk" groupadd --force --system "$group"; done
printf '%s\n' 'Defaults env_reset' 'Defaults secure_path="/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/snap/bin"' \
  'Defaults use_pty' 'root ALL=(ALL:ALL) ALL' '%admin ALL=(ALL) ALL' '%sudo ALL=(ALL:ALL) ALL' '@includedir /etc/sudoers.d' \
  >"$disk/etc/sudoers"
systemctl --root="$disk" --quiet enable nic.service

# netplan finds a NIC by the MAC that its maker gave it, and the veth of a container has none. So here it writes the
# key for the present MAC. The blanks keep the length of the text in the library, and systemd skips them.
library=$(realpath "$disk"/usr/lib/*/libnetplan.so.1)
grep -q PermanentMACAddress= "$library"
LC_ALL=C sed -i 's/PermanentMACAddress=/         MACAddress=/g' "$library"

if [ "$release" = 24.04 ]; then exit; fi

cp -r --no-preserve=ownership "$here/26.04/." "$disk/"
for program in "$disk"/usr/lib/cargo/bin/coreutils/*; do
  name=${program##*/}
  if grep -qxF "/usr/bin/$name" "$disk/var/lib/dpkg/info/coreutils.list"; then ln -sf coreutils "$disk/usr/bin/$name"; fi
done
ln -sf sudo-rs "$disk/usr/bin/sudo"
ln -sf ../bin/visudo-rs "$disk/usr/sbin/visudo"
