#!/usr/bin/env bash
# Builds the root file system of a cloud image: the packages and settings of Debian 13's "generic" image. Must run as root.
#
#   test/e2e/machines/cloud/root.sh build/e2e/cloud/root
set -euo pipefail

target=${1:?usage: root.sh TARGET_FOLDER}
mirror=$("${0%/*}"/../../../tools/debian-mirror.sh)
keyring=/usr/share/keyrings/debian-archive-keyring.gpg
packages=(
  linux-image-amd64 initramfs-tools zstd dosfstools e2fsprogs grub-cloud-amd64 grub-efi-amd64-signed shim-signed
  cloud-init cloud-guest-utils cloud-initramfs-growroot openssh-server ssh-import-id sudo
  init libpam-systemd systemd-resolved systemd-timesyncd libnss-resolve libnss-myhostname netplan.io polkitd
  apparmor apt-utils iptables iputils-ping linux-sysctl-defaults netbase unattended-upgrades
  apt-listchanges bash-completion bind9-host ca-certificates curl ethtool less man-db manpages nano pciutils psmisc reportbug screen socat
  tcpdump traceroute uuid-runtime vim vim-tiny whiptail xz-utils
)

rm -rf --one-file-system "$target.new"
mkdir -p "$(dirname "$target")"
log=$(mktemp)
trap 'rm -f "$log"' EXIT
if ! unshare --mount mmdebstrap --mode=root --variant=minbase --include="$(IFS=,; echo "${packages[*]}")" --dpkgopt=force-unsafe-io \
  --dpkgopt='path-exclude=/usr/share/man/*' --dpkgopt='path-exclude=/usr/share/doc/*' --dpkgopt='path-exclude=/usr/share/locale/*' \
  trixie "$target.new" "deb [signed-by=$keyring] $mirror trixie main" >"$log" 2>&1; then
  cat "$log" >&2
  exit 1
fi

(
  cd "$target.new"
  # What mmdebstrap took from this machine, and what each machine makes for itself.
  rm -f etc/resolv.conf etc/apt/sources.list etc/dpkg/dpkg.cfg.d/99mmdebstrap etc/ssh/ssh_host_* var/lib/dbus/machine-id
  truncate --size=0 etc/hostname etc/machine-id
  ln -s ../run/systemd/resolve/stub-resolv.conf etc/resolv.conf

  mkdir -p boot/efi etc/apt/mirrors var/log/journal
  echo LANG=C.UTF-8 >etc/default/locale
  echo 'apt: {generate_mirrorlists: true}' >etc/cloud/cloud.cfg.d/01_debian_cloud.cfg
  # package_source NAME SUITES: the mirror is the one that the cases serve.
  package_source() {
    echo "https://mirror.example.com/$1" >"etc/apt/mirrors/$1.list"
    printf '%s\n' 'Types: deb deb-src' "URIs: mirror+file:///etc/apt/mirrors/$1.list" "Suites: $2" 'Components: main' \
      "Signed-By: $keyring" ''
  }
  {
    package_source debian 'trixie trixie-updates trixie-backports'
    package_source debian-security trixie-security
  } >etc/apt/sources.list.d/debian.sources
  chroot . systemctl --root=/ --quiet enable systemd-networkd.service systemd-resolved.service
)

rm -rf --one-file-system "$target"
mv "$target.new" "$target"
