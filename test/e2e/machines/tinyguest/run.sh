#!/usr/bin/env bash
# Runs the tests of internal/provision/vm that boot guests: as nobody, who has no KVM, in a network namespace without a way out.
# 198.51.100.7 and 192.0.2.7 stand for servers outside. Must run as root.
#
#   test/e2e/machines/tinyguest/run.sh build/tinyguest [FLAG...]
set -euo pipefail

from=${1:?usage: run.sh FOLDER [FLAG...]}
shift
work=$(mktemp -d) # nobody may not be able to read the clone
trap 'rm -rf "$work"' EXIT
cp --sparse=always "$from"/{vm.test,*.img} "$work"
mkdir "$work/small" # a disk that a test fills
chown -R nobody "$work"
cd "$work"
# With a namespace of processes, no guest outlives a test that fails.
unshare --net --pid --mount-proc --fork --kill-child sh -c 'ip link set lo up &&
  ip address add 198.51.100.7/32 dev lo && ip address add 192.0.2.7/32 dev lo &&
  mount -t tmpfs -o size=160m tmpfs small &&
  setpriv --reuid=nobody --regid=nogroup --clear-groups ./vm.test -test.v -test.timeout 30m -test.run ^TestGuest "$@"; exit' sh "$@"
