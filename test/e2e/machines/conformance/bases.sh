#!/usr/bin/env bash
# Makes the two folders that the images of the conformance tests start from: debian, with the tools that the tests call in
# agnhost, and busybox. Must run as root.
#
#   test/e2e/machines/conformance/bases.sh build/e2e/conformance/bases
set -euo pipefail
umask 022

target=${1:?usage: bases.sh TARGET_FOLDER}
debian=$target/debian
busybox=$target/busybox

rm -rf "$target"
mkdir -p "$busybox"/{bin,etc}
"$(dirname "$0")"/../common/base.sh "$debian" bash-static bind9-dnsutils coreutils curl grep hostname iproute2 libc-bin netbase \
  netcat-openbsd nginx sed socat
cp "$debian/bin/busybox" "$busybox/bin"
# The shell of Debian's BusyBox would prefer its own nc and nslookup to those in PATH.
ln -sf bash-static "$debian/bin/sh"
ln -s bash-static "$debian/bin/bash"
ln -s nc.openbsd "$debian/bin/nc"
mkdir -p "$debian"/var/{lib,log}/nginx

for root in "$debian" "$busybox"; do
  for applet in $("$busybox/bin/busybox" --list); do
    [ -e "$root/bin/$applet" ] || ln -s busybox "$root/bin/$applet"
  done
  mkdir -p "$root"/{home,root,tmp,usr,var}
  chmod 1777 "$root/tmp"
  printf '%s\n' root:x:0:0::/root:/bin/sh nobody:x:65534:65534::/home:/bin/false >"$root/etc/passwd"
  printf '%s\n' root:x:0: nogroup:x:65534: >"$root/etc/group"
done

chroot "$debian" sh -ec 'dig -v; curl --version; nc -h; ss -V; nginx -v; getent passwd root' >"$target/versions" 2>&1 || {
  cat "$target/versions" >&2
  exit 1
}
