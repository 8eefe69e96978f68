#!/usr/bin/env bash
# Unpacks, not installs, the etcd of two Debian releases into a folder, as etcd-3.4 and etcd-3.5. Installed, it would run
# as a service.
#
#   test/tools/etcd.sh build/apt/etcd build/tools
set -euo pipefail

usage='usage: etcd.sh APT_FOLDER TARGET_FOLDER'
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT

for release in bookworm=3.4 trixie=3.5; do
  suite=${release%=*}
  "$(dirname "$0")/apt-suite.sh" "$suite" "${1:?$usage}/$suite"
  conf=$(realpath "$1/$suite/apt.conf")
  mkdir "$scratch/$suite"
  (cd "$scratch/$suite" && APT_CONFIG=$conf apt-get -qq download etcd-server && dpkg-deb -x ./*.deb root)
  install -m 0755 "$scratch/$suite/root/usr/bin/etcd" "${2:?$usage}/etcd-${release#*=}"
done
