#!/usr/bin/env bash
# Fails on a system on which make cannot install what it needs, and names the way that works there. It asks for the
# version of the C library and not for a name, so that derivatives pass. It runs on macOS' bash 3.
set -euo pipefail

refuse() {
  echo "make build needs Debian 12, Ubuntu 22.04 or a later one, and this system $1. Nothing was installed." \
    "With Docker or Podman, this builds bin/gen for this computer: make build-in-container" >&2
  exit 1
}

command -v apt-get >/dev/null || refuse "has no apt-get"
# shellcheck disable=SC2016 # for dpkg-query
libc=$(dpkg-query --show --showformat '${Version}' libc-bin 2>/dev/null) || refuse "does not get its packages from dpkg"
dpkg --compare-versions "$libc" ge 2.35 || refuse "is older: it has glibc $libc"
