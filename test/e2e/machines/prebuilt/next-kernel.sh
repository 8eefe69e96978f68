#!/usr/bin/env bash
# Makes an unsigned package source with the kernel of Debian 12's security updates, which is newer than that of disk.sh.
#
#   test/e2e/machines/prebuilt/next-kernel.sh build/e2e/prebuilt/next-kernel
set -euo pipefail

target=${1:?usage: next-kernel.sh TARGET_FOLDER}
tools=${0%/*}/../../../tools
mirror=$("$tools"/debian-mirror.sh)

rm -rf "$target" "$target.new"
DEBIAN_MIRROR=${mirror%/}-security "$tools"/apt-suite.sh bookworm-security "$target.new/apt"
APT_CONFIG=$(realpath "$target.new/apt/apt.conf")
export APT_CONFIG
(
  cd "$target.new"
  apt-get -qq download linux-image-cloud-amd64
  apt-get -qq download "$(dpkg-deb --field linux-image-cloud-amd64_*.deb Depends | cut -d' ' -f1)"
  rm -r apt
  dpkg-scanpackages . >Packages
)
mv "$target.new" "$target"
