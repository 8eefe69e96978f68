#!/bin/sh
# shellcheck shell=dash
# The first process of the installer, in the BusyBox of Debian's initrd. It decides nothing: it reports what it sees,
# does what gen answers, and reports again. It keeps no state, so it may be cut off at any moment. It must never exit.

MIB=1048576 WORK=/tmp VARIABLES=/sys/firmware/efi/efivars
GLOBAL=8be4df61-93ca-11d2-aa0d-00e098032b8c SHIM=605dab50-e046-4300-abb6-3dd810dd8b23
# The digests of a MiB.
ZEROS=b6d81b360a5672d80c27430f39153e2c ONES=2fdd6851b32ae931637d4845c037b550

# say TEXT: writes to the kernel's log, which goes to the screen and to the serial console.
say() { printf '<2>muster: %s\n' "$*" >/dev/kmsg; }

# news TEXT: says a text unless it was the last news.
news() { if [ "$*" != "$last" ]; then last=$* && say "$*"; fi; }

# line KEY VALUE: prints a line of the report.
line() { printf '%s %s\n' "$1" "$(printf %s "$2" | tr '\n' ' ')"; }

# module DEVICE: prints the module that drives a device of sysfs.
module() { basename "$(readlink "$1/driver/module")"; }

# read_disk DISK OFFSET LENGTH: reads from the disk itself, and not from the kernel's cache.
read_disk() { dd if="$1" bs=$MIB skip="$2" count="$3" iflag=direct,skip_bytes,count_bytes 2>/dev/null; }

# content DISK SIZE: prints "blank", or "data" or "unreadable" with the place in MiB. It reads 8 MiB at both ends, where
# partition tables, RAID, LVM and ZFS have their signatures, the places of ext4's spare superblocks and Ceph's spare
# labels, and 15 places between. Erased flash may read as ones. blkid is not enough: it finds nothing if reads fail.
content() {
  local size=$(($2 / MIB)) spares="128 129 1152 1153 1024 10240 102400 1024000" at from
  for at in $(seq 0 7) $(seq $((size - 8)) $size) $spares $(seq $((size / 16)) $((size / 16 + 1)) $size); do
    if [ "$at" -lt 0 ] || [ "$at" -gt $size ]; then continue; fi
    from=$((at < size ? at * MIB : $2 - MIB))
    case $(read_disk "$1" $from $MIB | md5sum) in "$ZEROS "* | "$ONES "*) continue ;; esac
    if [ "$(read_disk "$1" $from $MIB | wc -c)" = $MIB ]; then echo "data $at"; else echo "unreadable $at"; fi
    return
  done
  echo blank
}

# signature DISK: prints what blkid finds. Its status 8 means several signatures.
signature() {
  blkid -p -o value -s TYPE -s PTTYPE "$1"
  if [ $? = 8 ]; then echo "several signatures"; fi
}

report_disk() {
  local disk=/dev/${1##*/} size path link
  if [ ! -e "$1/device" ] || [ ! -b "$disk" ]; then return; fi
  size=$(($(cat "$1/size") * 512)) path=$(realpath "$1")
  case $disk in /dev/sr* | /dev/fd* | /dev/mtd* | /dev/mmcblk*boot*) return ;; esac
  if [ $size = 0 ]; then return; fi
  udevadm info -q property -n "$disk" >$WORK/udev
  line disk "$disk"
  line size $size
  line sector "$(cat "$1/queue/logical_block_size")"
  line model "$(cat "$1/device/model" "$1/device/name")"
  line serial "$({ sed -n 's/^ID_SERIAL_SHORT=//p' $WORK/udev && sed -n 's/^ID_SERIAL=//p' $WORK/udev; } | head -n 1)"
  for link in $(udevadm info -q symlink -n "$disk"); do line link "/dev/$link"; done
  case $(cat "$1/removable"):$(cat "$1/device/type"):$path in 1:* | *:SD:* | */usb*) line removable yes ;; esac
  if [ "$(cat "$1/ro")" = 1 ]; then line protected yes; fi
  while [ "$path" ] && [ "$(realpath "$path/subsystem")" != /sys/bus/pci ]; do path=${path%/*}; done
  line driver "$(module "$path")"
  line signature "$(signature "$disk")"
  line content "$(content "$disk" $size)"
  line head "$(read_disk "$disk" 0 4096 | base64 -w 0)"
  line tail "$(read_disk "$disk" $((size - 512)) 512 | base64 -w 0)"
}

report() {
  local path name
  line architecture "$(uname -m)"
  line product "$(cat /sys/class/dmi/id/sys_vendor /sys/class/dmi/id/product_name)"
  if [ -d /sys/firmware/efi ]; then line uefi yes; fi
  for path in "$VARIABLES"/Boot*-"$GLOBAL" $VARIABLES/SecureBoot-$GLOBAL $VARIABLES/SbatLevelRT-$SHIM; do
    name=${path##*/}
    if [ -e "$path" ]; then line variable "${name%%-*} $(base64 -w 0 <"$path")"; fi
  done
  for path in /sys/class/net/*; do
    if [ -e "$path/device" ]; then line nic "${path##*/} $(cat "$path/address") $(module "$path/device")"; fi
  done
  for path in /sys/block/*; do (report_disk "$path"); done # a disk that goes away must not end this shell
  if [ "$failed" ]; then line failed "$failed"; fi
  echo end
}

# ask PATH FILE [OPTION]: calls gen.
ask() { wget -q --tries=1 --connect-timeout=10 --read-timeout=120 -O "$2" ${3:+"$3"} "$url/$1"; }

# has DIGEST: checks standard input.
has() { [ "$(md5sum)" = "$1  -" ]; }

# put FILE OFFSET LENGTH DIGEST: writes to the disk, and reads it back.
put() {
  if ! dd if="$1" of="$disk" bs=$MIB seek="$2" count="$3" iflag=count_bytes,fullblock oflag=direct,seek_bytes \
    conv=notrunc,fsync 2>$WORK/error; then
    failed="$disk cannot be written at $(($2 / MIB)) MiB: $(head -n 1 $WORK/error)"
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
  ask "$1" $WORK/piece || ask "$1" $WORK/piece || return
  if [ "$2" = 0 ]; then has "$4" <$WORK/piece || return; fi
  put $WORK/piece "$2" "$3" "$4"
}

# variable NAME BASE64: sets a variable of UEFI, which takes a single write.
variable() {
  echo "$2" | base64 -d >$WORK/variable && dd if=$WORK/variable of="$VARIABLES/$1-$GLOBAL" bs=65536 conv=notrunc 2>/dev/null
}

# follow: does what the answer on standard input says, and stops at the first line that fails.
follow() {
  local verb rest entry=yes
  while read -r verb rest; do
    set -f
    # shellcheck disable=SC2086 # the words of the line
    set -- $rest
    set +f
    case $verb in
    say) news "$rest" ;;
    disk) disk=$1 ;;
    piece) piece "$@" || return ;;
    zeros) read_disk "$disk" "$1" "$2" | has "$3" || put /dev/zero "$@" || return ;;
    variable)
      if [ "$entry" ] && ! variable "$@"; then
        entry='' && say "the firmware refuses the variable $1: if the disk does not start, choose it in the firmware's setup"
      fi
      ;;
    wait) sleep 15 ;;
    restart) sync && reboot -f ;;
    esac
  done
}

# connect: gets an address for the NIC that has booted. udhcpc stays, and renews the lease.
connect() {
  local path
  until path=$(grep -lx "$mac" /sys/class/net/*/address | head -n 1) && [ "$path" ]; do
    news "the installer has no driver for the NIC $mac: boot from another NIC, or see docs/bare-metal.md, \"USB sticks\""
    sleep 5
  done
  path=${path%/address}
  ip link set "${path##*/}" up
  until udhcpc -n -t 10 -T 2 -i "${path##*/}" -s /etc/udhcpc/default.script >/dev/null 2>&1; do
    news "no DHCP server answers the NIC $mac; still asking"
  done
}

# settle: waits until no more disks appear.
settle() {
  local before=''
  while udevadm settle; [ "$before" != "$(echo /sys/block/*)" ]; do before=$(echo /sys/block/*) && sleep 3; done
}

# send_report: gets an answer. It gives up after a minute, because the report may be what is wrong.
send_report() {
  for _ in $(seq 12); do
    if ask report $WORK/answer --post-file=$WORK/report && [ "$(tail -n 1 $WORK/answer)" = end ]; then return; fi
    news "gen serve does not answer at $(echo "$url" | cut -d / -f 3); still asking"
    sleep 5
  done
  return 1
}

main() {
  export PATH=/usr/sbin:/usr/bin
  url=$(sed 's/.*muster\.url=\([^ ]*\).*/\1/' /proc/cmdline) mac=$(sed 's/.*muster\.mac=\([^ ]*\).*/\1/' /proc/cmdline)
  say "looking at this machine"
  depmod -a && udevadm control --reload && udevadm trigger --action=add && udevadm settle
  if [ -d /sys/firmware/efi ]; then modprobe efivarfs && mount -t efivarfs efivarfs $VARIABLES; fi
  connect
  while :; do
    settle
    report >$WORK/report 2>/dev/null
    if send_report; then follow <$WORK/answer || say "${failed:-a piece did not arrive; asking gen serve again}"; fi
  done
}

last='' failed=''
main
