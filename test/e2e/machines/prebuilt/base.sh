#!/usr/bin/env bash
# Makes the base of the container images with Debian's nginx in it. Must run as root.
#
#   test/e2e/machines/prebuilt/base.sh build/e2e/prebuilt/base
set -euo pipefail

target=${1:?usage: base.sh TARGET_FOLDER}
here=$(dirname "$0")

"$here/../common/base.sh" "$target" nginx
# What the scripts of the packages would have made.
mkdir -p "$target/var/lib/nginx"
echo 'nobody:x:65534:65534::/:/bin/sh' >"$target/etc/passwd"
echo 'nogroup:x:65534:' >"$target/etc/group"
install -m 0644 "$here/nginx.conf" "$target/etc/nginx/nginx.conf"
