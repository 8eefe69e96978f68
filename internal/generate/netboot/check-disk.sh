#!/bin/bash
# Runs before the installer of out/pxe, which takes only a disk without a signature. Such a disk may still be
# meant for a mount, and another disk may have a file system that the new system would take for its own.
set -euo pipefail

wanted='' mounts=() labels=()
# shellcheck source=/dev/null
. "${MUSTER_ROOT-}/etc/muster/check-disk.conf"
target=$(readlink -m "$wanted")

refuse() {
  echo "muster: $1, nothing was written; $2"
  exit 1
}

# on_target DEVICE is true for the disk and its partitions: sda1 is on sda, and nvme0n1p1 on nvme0n1.
on_target() {
  local device before=$target
  device=$(readlink -m "${1%-part[0-9]*}")
  if [[ $target == *[0-9] ]]; then before+=p; fi
  [[ $device == "$target" || $device =~ ^"$before"[0-9]+$ ]]
}

for mount in "${mounts[@]}"; do
  if on_target "$mount"; then
    refuse "the spec mounts $wanted as $mount" "name both by their IDs in /dev/disk/by-id"
  fi
done
for label in "${labels[@]}"; do
  for other in $(blkid --cache-file /dev/null --match-token "LABEL=$label" --output device); do
    on_target "$other" || refuse "$other has the label $label, by which the new system boots" "take its disk out, or relabel it"
  done
done
