#!/bin/bash
# Runs around the installer of a system that gen serve has booted. It reports the machine's disks, prepares the
# one that gen has chosen, and tells gen how far the machine is. gen puts disks.sh before it.
set -uo pipefail

server='' aside=false disk='' WORK=${MUSTER_ROOT-}/run/muster-guard.d
# shellcheck source=/dev/null
. "${MUSTER_ROOT-}/etc/muster/guard.conf"
chosen=${MUSTER_ROOT-}/run/muster-guard

# ask PATH FILE [OPTIONS] calls gen.
ask() { curl --fail --silent --show-error --max-time 120 --output "$2" "${@:3}" "$server/$1"; }

# tell EVENT TEXT
tell() {
  echo "muster: $2" >&2
  ask "tell/$1" /dev/null --data-raw "$2"
}

# refuse CAUSE WAY_OUT
refuse() {
  tell failed "$1"$'\n'"$2"
  exit 1
}

# room DISK prints how many bytes lie before the note.
room() { note_at "$(blockdev --getsize64 "$1")"; }

last_sector() { partx --noheadings --output END - "$1" 2>/dev/null | sort --numeric-sort | tail --lines=1; }

# last_words UNIT leaves out the server's URL, which is secret.
last_words() { journalctl --unit "$1" --output cat --lines 4 | sed "s|$server||g" | tr '\n' ' ' | tail -c 600; }

# follow does what the answer on standard input says. It succeeds only if the installer is to run.
follow() {
  local words
  while read -r -a words; do
    case ${words[0]} in
      say) echo "muster: ${words[*]:1}" >&2 ;;
      disk | piece | zeros)
        touch "$WORK/begun"
        write_line "${words[@]}" || refuse "${failed:-a piece did not arrive}" "it tries again; check the disk and its cable"
        ;;
      restart) systemctl --no-block reboot ;;
      install) return 0 ;;
    esac
  done
  return 1
}

# unanswered ends a try that gen has not answered. systemd starts the next.
unanswered() {
  if [ ! -e "$WORK/begun" ] && deserted "$(cat "$WORK/heard" 2>/dev/null || echo 0)"; then
    echo "muster: gen serve has been gone for 15 minutes, and nothing was written; restarting" >&2
    systemctl --no-block reboot
  fi
  exit 1
}

before() {
  local device
  rm -f "$chosen"
  mkdir -p "$WORK"
  settle
  report >"$WORK/report" 2>/dev/null
  ask report "$WORK/answer" --data-binary "@$WORK/report" || unanswered
  seconds >"$WORK/heard"
  follow <"$WORK/answer" || exit 1
  wipefs --all --force --quiet "$disk" || refuse "$disk cannot be written" "replace it, or write another as its disk"
  read_disk "$disk" 0 4096 >"$WORK/mark"
  device=$disk
  if $aside; then # the firmware finds no partition table one MiB into the disk
    device=$(losetup --find --show --partscan --sector-size "$(blockdev --getss "$disk")" --offset 1M \
      --sizelimit $(($(room "$disk") - MIB)) "$disk") ||
      refuse "its system has no loop device" "see its console"
  fi
  printf 'MUSTER_DISK=%s\nMUSTER_TARGET=%s\n' "$device" "$disk" >"$chosen"
  wipefs --all --force --quiet "$device"
}

# move_into_place moves the image down by one MiB, with room for the backup GPT, and writes its first block last.
move_into_place() {
  local last disk=$MUSTER_TARGET copy=(dd iflag=fullblock 'conv=notrunc,fsync' status=none)
  last=$(last_sector "$MUSTER_DISK") && ((last > 0)) && blockdev --flushbufs "$MUSTER_DISK" &&
    last=$((last / 2048 + 16)) && (((last + 2) * MIB <= $(room "$disk"))) &&
    "${copy[@]}" bs=1M if="$disk" skip=1 count=1 of="$WORK/head" &&
    "${copy[@]}" bs=1M if="$disk" skip=2 count="$last" of="$disk" seek=1 &&
    "${copy[@]}" bs=4K if="$WORK/head" skip=1 of="$disk" seek=1 &&
    "${copy[@]}" bs=4K if="$WORK/head" count=1 of="$disk"
}

case $1 in
  before) before ;;
  after)
    if $aside && ! move_into_place; then
      echo "muster: the image cannot be moved into place; $MUSTER_TARGET may be too small"
      exit 1
    fi
    if $aside; then losetup --detach "$MUSTER_DISK"; fi
    rm -f "$chosen"
    until tell written "the disk is written, booting from it"; do sleep 5; done
    systemctl --no-block reboot
    ;;
  stopped)
    [ -e "$chosen" ] || exit 0
    if $aside; then losetup --detach "$MUSTER_DISK"; fi
    # An installer that fails may have replaced the mark, without which its remains would count as somebody's data.
    disk=$MUSTER_TARGET
    put "$WORK/mark" 0 4096 "$(md5sum <"$WORK/mark" | cut -d ' ' -f 1)"
    refuse "its installer failed: $(last_words "$2")" "see its console; it tries again"
    ;;
esac
