#!/bin/sh
# shellcheck shell=dash
# What every machine of gen serve does with its disks: it reports them, and writes the pieces that gen names. It
# decides nothing. These functions run in BusyBox and in bash. The script that follows them defines ask.
# gen adds templates/scripts/disks.sh, which says what a disk is.

WORK=/tmp VARIABLES=/sys/firmware/efi/efivars
GLOBAL=8be4df61-93ca-11d2-aa0d-00e098032b8c SHIM=605dab50-e046-4300-abb6-3dd810dd8b23
failed=''

# line KEY VALUE: prints a line of the report.
line() { printf '%s %s\n' "$1" "$(printf %s "$2" | tr '\n' ' ')"; }

# module DEVICE: prints the module that drives a device of sysfs.
module() { basename "$(readlink "$1/driver/module")"; }

# volume DEVICE: reports the names by which a system finds what is on a disk or a partition.
volume() {
  blkid -p -o udev "$1" | sed -n -E 's/^ID_(FS_TYPE|FS_LABEL_ENC|FS_UUID_ENC|PART_ENTRY_NAME|PART_ENTRY_UUID)=/holds \1 /p'
}

# note_at SIZE: prints where a system's own installer leaves its note.
note_at() { echo $(($1 - 64 * MIB)); }

report_disk() {
  local disk=/dev/${1##*/} size path link found partition
  is_disk "$1" || return 0
  size=$(($(cat "$1/size") * 512)) path=$(realpath "$1")
  sequence "$disk" >"$WORK/sequence.${1##*/}"
  udevadm info -q property -n "$disk" >"$WORK/udev"
  line disk "$disk"
  line size $size
  line sector "$(cat "$1/queue/logical_block_size")"
  line model "$(cat "$1/device/model" "$1/device/name")"
  line serial "$({ sed -n 's/^ID_SERIAL_SHORT=//p' "$WORK/udev" && sed -n 's/^ID_SERIAL=//p' "$WORK/udev"; } | head -n 1)"
  for link in $(udevadm info -q symlink -n "$disk"); do line link "/dev/$link"; done
  line kind "$(disk_kind "$1")"
  if is_removable "$1"; then line removable yes; fi
  if is_shared "$1"; then line shared yes; fi
  if [ "$(cat "$1/ro")" = 1 ]; then line protected yes; fi
  while [ "$path" ] && [ "$(realpath "$path/subsystem")" != /sys/bus/pci ]; do path=${path%/*}; done
  line driver "$(module "$path")"
  found=$(signature "$disk")
  line signature "$found"
  # The kernel remembers the partitions of a table that has been erased.
  if [ "$found" ]; then
    volume "$disk"
    for partition in "$1/${1##*/}"*; do volume "/dev/${partition##*/}"; done
  fi
  line content "$(content "$disk" $size)"
  line head "$(read_disk "$disk" 0 4096 | base64 -w 0)"
  line tail "$(read_disk "$disk" $((size - 512)) 512 | base64 -w 0)"
  line note "$(read_disk "$disk" "$(note_at $size)" 4096 | head -c 512 | base64 -w 0)"
}

report() {
  local path name
  line architecture "$(uname -m)"
  line flags "$(sed -n 's/^flags[^:]*://p' /proc/cpuinfo | head -n 1)"
  line product "$(cat /sys/class/dmi/id/sys_vendor /sys/class/dmi/id/product_name)"
  if [ -d /sys/firmware/efi ]; then line uefi yes; fi
  for path in "$VARIABLES"/Boot*-"$GLOBAL" $VARIABLES/SecureBoot-$GLOBAL $VARIABLES/SbatLevelRT-$SHIM; do
    name=${path##*/}
    if [ -e "$path" ]; then line variable "${name%%-*} $(base64 -w 0 <"$path")"; fi
  done
  for path in /sys/class/net/*; do
    if [ -e "$path/device" ]; then line nic "${path##*/} $(cat "$path/address") $(module "$path/device")"; fi
  done
  for path in "$BLOCK"/*; do (report_disk "$path"); done # a disk that goes away must not end this shell
  if [ "$failed" ]; then line failed "$failed"; fi
  echo end
}

# seconds: prints for how long the machine has run. Its clock may be set meanwhile.
seconds() { cut -d . -f 1 /proc/uptime; }

# deserted SECONDS: is true if gen, last heard at that time, has been gone for 15 minutes. The machine may be a server
# that is needed, so it then restarts, unless its disk is begun.
deserted() { [ $(($(seconds) - $1)) -ge 900 ]; }

# has DIGEST: checks standard input.
has() { [ "$(md5sum)" = "$1  -" ]; }

# put FILE OFFSET LENGTH DIGEST: writes to the disk, and reads it back.
put() {
  if [ "$(sequence "$disk")" != "$(cat "$WORK/sequence.${disk##*/}" 2>/dev/null)" ]; then
    failed="$disk has gone, or is another disk now"
  elif ! dd if="$1" of="$disk" bs="$MIB" seek="$2" count="$3" iflag=count_bytes,fullblock oflag=direct,seek_bytes \
    conv=notrunc,fsync 2>"$WORK/error"; then
    failed="$disk cannot be written at $(($2 / MIB)) MiB: $(head -n 1 "$WORK/error")"
  elif ! read_disk "$disk" "$2" "$3" | has "$4"; then
    # If the network has changed the piece, the next try mends that.
    if [ "$1" = /dev/zero ] || has "$4" <"$1"; then failed="$disk does not return what was written at $(($2 / MIB)) MiB"; fi
  else
    return 0
  fi
  return 1
}

# piece PATH OFFSET LENGTH DIGEST: fetches a piece and writes it. One that makes the disk bootable is checked before.
piece() {
  ask "$1" "$WORK/piece" || ask "$1" "$WORK/piece" || return
  if [ "$2" = 0 ]; then has "$4" <"$WORK/piece" || return; fi
  put "$WORK/piece" "$2" "$3" "$4"
}

# write_line VERB WORDS: follows one of the lines disk, piece and zeros of an answer.
write_line() {
  case $1 in
  disk) disk=$2 ;;
  piece) piece "$2" "$3" "$4" "$5" ;;
  zeros) read_disk "$disk" "$2" "$3" | has "$4" || put /dev/zero "$2" "$3" "$4" ;;
  esac
}
