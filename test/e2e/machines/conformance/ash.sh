#!/usr/bin/env bash
# Builds BusyBox's shell from the source in Debian's archive, without Debian's patches. The conformance tests compare its
# messages, so no other shell will do. They also pass it variables with a "-" in their names, which Debian's build drops.
#
#   test/e2e/machines/conformance/ash.sh build/e2e/conformance/bin/ash
set -euo pipefail

target=$(realpath "${1:?usage: ash.sh TARGET_FILE}")
tools=$(dirname "$0")/../../../tools
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

"$tools/install-missing.sh" bzip2
TYPES=deb-src "$tools/apt-suite.sh" trixie "$work/apt"
cd "$work"
APT_CONFIG=$work/apt/apt.conf apt-get -qq source --download-only busybox
tar --extract --strip-components=1 --file busybox_*.orig.tar.bz2

unset MAKEFLAGS
make allnoconfig >/dev/null
for option in STATIC LFS ASH_{INTERNAL_GLOB,BASH_COMPAT,JOB_CONTROL,ALIAS,RANDOM_SUPPORT,ECHO,PRINTF,TEST,GETOPTS,CMDCMD} \
  FEATURE_{SH_MATH,SH_MATH_64,FANCY_ECHO,TEST_64}; do
  sed -i "s/^# CONFIG_$option is not set/CONFIG_$option=y/" .config
done
make --silent --jobs "$(nproc)" CFLAGS=-w
env with-hyphen=kept ./busybox -c 'printenv with-hyphen'
install -m 755 busybox "$target"
