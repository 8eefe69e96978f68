#!/bin/sh
# shellcheck shell=dash
# The first process of the installer, in the BusyBox of Debian's initrd. It decides nothing: it reports what it sees,
# does what gen answers, and reports again. It keeps no state, so it may be cut off at any moment. It must never exit.
# gen puts disks.sh of the package netboot before it.

# say TEXT: writes to the kernel's log, which goes to the screen and to the serial console.
say() { printf '<2>muster: %s\n' "$*" >/dev/kmsg; }

# news TEXT: says a text unless it was the last news.
news() { if [ "$*" != "$last" ]; then last=$* && say "$*"; fi; }

# ask PATH FILE [OPTION]: calls gen.
ask() { wget -q --tries=1 --connect-timeout=10 --read-timeout=120 -O "$2" ${3:+"$3"} "$url/$1"; }

# variable NAME BASE64: sets a variable of UEFI, which takes a single write.
variable() {
  echo "$2" | base64 -d >"$WORK/variable" && dd if="$WORK/variable" of="$VARIABLES/$1-$GLOBAL" bs=65536 conv=notrunc 2>/dev/null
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
    disk | piece | zeros) write_line "$verb" "$@" || return ;;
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

# lacking_firmware: names the last file that a driver has not got, from the kernel's log. Wi-Fi's rules are always missing.
lacking_firmware() {
  dmesg | grep -v regulatory.db |
    sed -n -E 's/.*(firmware: failed to load|Direct firmware load for) ([^ ]+) .*/; a driver lacks the firmware \2/p' | tail -n 1
}

# connect: gets an address for the NIC that has booted. udhcpc stays, and renews the lease.
connect() {
  local path error way_out='boot from another NIC, or see docs/boot/bare-metal.md, "Hardware and networks"'
  until path=$(grep -lx "$mac" /sys/class/net/*/address | head -n 1) && [ "$path" ]; do
    news "the installer has no working driver for the NIC $mac$(lacking_firmware): $way_out"
    sleep 5
  done
  path=${path%/address}
  until error=$(ip link set "${path##*/}" up 2>&1); do
    say "the NIC $mac cannot be started ($error)$(lacking_firmware): $way_out" # again, below the driver's own lines
    sleep 60
  done
  until udhcpc -n -t 10 -T 2 -i "${path##*/}" -s /etc/udhcpc/default.script >/dev/null 2>&1; do
    news "no DHCP server answers the NIC $mac$(lacking_firmware); still asking, without a VLAN tag or LACP"
  done
}

# send_report: gets an answer. It gives up after a minute, because the report may be what is wrong.
send_report() {
  for _ in $(seq 12); do
    if ask report "$WORK/answer" --post-file="$WORK/report" && [ "$(tail -n 1 "$WORK/answer")" = end ]; then return; fi
    news "gen serve does not answer at $(echo "$url" | cut -d / -f 3); still asking"
    sleep 5
  done
  return 1
}

# take_turn: reports once, and follows the answer. disk is set from the first plan on.
take_turn() {
  if send_report; then
    follow <"$WORK/answer" || say "${failed:-a piece did not arrive; asking gen serve again}"
    heard=$(seconds)
  elif [ -z "$disk" ] && deserted "$heard"; then
    say "gen serve has been gone for 15 minutes, and nothing was written; restarting"
    reboot -f
  fi
}

main() {
  export PATH=/usr/sbin:/usr/bin
  url=$(sed 's/.*muster\.url=\([^ ]*\).*/\1/' /proc/cmdline) mac=$(sed 's/.*muster\.mac=\([^ ]*\).*/\1/' /proc/cmdline)
  say "looking at this machine"
  depmod -a && udevadm control --reload && udevadm trigger --action=add && udevadm settle
  if [ -d /sys/firmware/efi ]; then modprobe efivarfs && mount -t efivarfs efivarfs "$VARIABLES"; fi
  connect
  while :; do
    settle
    report >"$WORK/report" 2>/dev/null
    take_turn
  done
}

last='' disk='' heard=0
main
