#!/usr/bin/env bash
# Unpacks Debian 12's PostgreSQL with its libraries, for a container image. Must run as root.
#
#   test/e2e/machines/production/postgres.sh build/e2e/production/postgres
set -euo pipefail

target=${1:?usage: postgres.sh TARGET_FOLDER}
mirror=$("$(dirname "$0")"/../../../tools/debian-mirror.sh)

rm -rf "$target"
unshare --mount mmdebstrap --quiet --mode=root --variant=extract --include=postgresql-15,dash,libc-bin \
  bookworm "$target" "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror bookworm main"

# The JIT compiler, Perl and the translations are most of the size.
rm -rf "${target:?}"/{dev,proc,sys,var,etc} "$target"/usr/share/{doc,i18n,locale,man,perl} "$target"/usr/lib/postgresql/15/lib/bitcode
rm -rf "$target"/usr/lib/*/{libLLVM*,libz3*,libperl*,perl,gconv}
mkdir "$target/etc"
echo 'postgres:x:999:999::/:/bin/sh' >"$target/etc/passwd"
ln -sf ../lib/postgresql/15/bin/{initdb,postgres,psql} "$target/usr/bin/"
chroot "$target" /usr/bin/postgres --version
