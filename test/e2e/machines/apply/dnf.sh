#!/usr/bin/env bash
# Sets up Debian's rpm and dnf as Enterprise Linux 9 has them, and takes apt away. install.sh runs it when they
# are installed. Must run as root.
#
#   test/e2e/machines/apply/dnf.sh DISK
set -euo pipefail

disk=${1:?usage: dnf.sh DISK}

mkdir -p "$disk"/etc/{rpm,yum.repos.d,dnf/vars}
echo '%_dbpath /var/lib/rpm' >"$disk/etc/rpm/macros" # Debian has the database in the home of root
echo 9 >"$disk/etc/dnf/vars/releasever"
printf '%s\n' '[main]' gpgcheck=1 clean_requirements_on_remove=True best=True skip_if_unavailable=False >"$disk/etc/dnf/dnf.conf"
ln -s dnf "$disk/usr/bin/yum"
chroot "$disk" rpm --initdb
rm "$disk"/usr/bin/{apt,apt-get,apt-mark,dpkg-query}
