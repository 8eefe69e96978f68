#!/usr/bin/env bash
# Makes Ubuntu's two packages of containerd 2 from Debian 13's package and other binaries: containerd.deb as on 24.04, and
# containerd-stable.deb as on 26.04.
#
#   [SUITE=bookworm] test/e2e/machines/ubuntu/containerd.sh build/e2e/debian13/containerd2 2.1.5 TARGET_FOLDER
set -euo pipefail

usage='usage: containerd.sh BINARIES VERSION TARGET_FOLDER'
binaries=${1:?$usage}
version=${2:?$usage}
target=${3:?$usage}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

"$(dirname "$0")"/../../../tools/apt-suite.sh "${SUITE:-trixie}" "$work/apt"
(cd "$work" && APT_CONFIG=$work/apt/apt.conf apt-get -qq download containerd && dpkg-deb --raw-extract containerd_*.deb files)
rm "$work"/files/usr/bin/* "$work/files/DEBIAN/md5sums"
install -m 755 "$binaries"/usr/bin/* "$work/files/usr/bin"

mkdir -p "$target"
sed -i "s/^Version: .*/Version: $version-0/" "$work/files/DEBIAN/control"
dpkg-deb --root-owner-group -Znone --build "$work/files" "$target/containerd.deb" >/dev/null
sed -i 's/^Package: .*/Package: containerd-stable\nProvides: containerd\nConflicts: containerd/' "$work/files/DEBIAN/control"
dpkg-deb --root-owner-group -Znone --build "$work/files" "$target/containerd-stable.deb" >/dev/null
