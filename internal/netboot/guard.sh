#!/bin/bash
# Runs around the installer of a system that gen serve has booted: it chooses the disk, and tells gen how far the machine is.
#
# A mark near the end of the disk says that this node is being written to it. So after a power cut the disk counts as
# blank, unless a partition has grown over the mark, as it does when the system has run.
set -uo pipefail

server='' node='' cluster='' wanted='' aside=false mounts=()
# shellcheck source=/dev/null
. "${MUSTER_ROOT-}/etc/muster/guard.conf"
chosen=${MUSTER_ROOT-}/run/muster-guard

# tell EVENT TEXT prints gen's answer.
tell() {
  [ -z "$2" ] || echo "muster: $2" >&2
  curl --fail --silent --show-error --max-time 120 --data-raw "$2" "$server/tell/$1"
}

# refuse CAUSE WAY_OUT
refuse() {
  tell failed "$1"$'\n'"$2" >/dev/null
  exit 1
}

# column DISK NAME
column() { lsblk --nodeps --noheadings --bytes --output "$2" "$1" | sed 's/^ *//; s/ *$//'; }

described() { echo "$1 ($(column "$1" MODEL), serial $(column "$1" SERIAL), $(($(column "$1" SIZE) >> 30)) GiB)"; }

# mark_sector DISK is 64 MiB before the end, in sectors of 512 bytes.
mark_sector() { echo $(($(column "$1" SIZE) / 512 - 131072)); }

mark_of() { dd if="$1" skip="$(mark_sector "$1")" count=1 status=none | tr -d '\0'; }

mark() { printf '%s' "$2 $cluster $node" | dd of="$1" seek="$(mark_sector "$1")" conv=notrunc,sync,fsync status=none; }

last_sector() { partx --noheadings --output END - "$1" 2>/dev/null | sort --numeric-sort | tail --lines=1; }

# state_of DISK prints unreadable, blank, begun, written or used.
state_of() {
  local data found mark last
  # wipefs takes a disk whose reads fail for a blank one, and also one with data that has no signature.
  if ! data=$(head -c 9M "$1" | tr -d '\0\377' | wc -c) || ! found=$(wipefs --noheadings "$1") || ! mark=$(mark_of "$1"); then
    echo unreadable
  elif [ "$data$found" = 0 ]; then
    echo blank
  elif [ "$mark" = "begun $cluster $node" ]; then
    last=$(last_sector "$1")
    if ((last < $(mark_sector "$1"))); then echo begun; else echo written; fi
  elif [ "$mark" = "written $cluster $node" ] && [ -n "$found" ]; then
    echo written
  else
    echo used
  fi
}

# fixed_disks leaves out those that the spec mounts.
fixed_disks() {
  local name type removable protected size mount
  while read -r name type removable protected size; do
    for mount in "${mounts[@]}"; do
      [ "$(readlink -f "$mount")" != "$name" ] || continue 2
    done
    if [[ $type$removable$protected == disk00 && $size -gt 0 && $name != /dev/zram* ]]; then echo "$name"; fi
  done < <(lsblk --nodeps --noheadings --paths --bytes --output NAME,TYPE,RM,RO,SIZE)
}

# last_words UNIT leaves out the server's URL, which is secret.
last_words() { journalctl --unit "$1" --output cat --lines 4 | sed "s|$server||g" | tr '\n' ' ' | tail -c 600; }

restart() {
  until tell written "the disk is written, booting from it" >/dev/null; do sleep 5; done
  systemctl --no-block reboot
}

before() {
  local leave all=() ours=() blank=() each state target list='' event=writing
  rm -f "$chosen"
  leave=$(tell asking "") || exit 1
  if [ -n "$wanted" ]; then
    all=("$(readlink -f "$wanted")")
    [ "$(column "$wanted" TYPE 2>/dev/null)" = disk ] ||
      refuse "it has no disk $wanted" "write one of these as its disk, and restart gen and the machine: $(fixed_disks | xargs)"
  else
    mapfile -t all < <(fixed_disks)
  fi
  for each in "${all[@]}"; do
    state=$(state_of "$each")
    list+="${list:+; }$(described "$each") is $state"
    case $state in
      begun | written) ours+=("$each") ;;
      blank) blank+=("$each") ;;
    esac
  done
  if ((${#ours[@]})); then all=("${ours[@]}"); elif [ "$leave" != erase ]; then all=("${blank[@]}"); fi
  ((${#all[@]} < 2)) || refuse "several disks could take the system: $list" "write one as its disk, and restart gen and the machine"
  ((${#all[@]})) || refuse "it has no blank disk${list:+: $list}" "-reinstall $node erases a disk that can be read"
  target=${all[0]}
  case $(state_of "$target"),$leave in
    unreadable,*) refuse "$(described "$target") cannot be read" "replace it, or write another as its disk" ;;
    used,erase | written,erase) event=erasing ;;
    written,*) restart; exit 1 ;; # and the installer does not run
    used,* | *,installed) refuse "it is installed already" "-reinstall $node installs it anew" ;;
  esac
  tell "$event" "$(described "$target")" >/dev/null || exit 1
  if ! wipefs --all --force --quiet "$target" || ! mark "$target" begun; then
    refuse "$(described "$target") cannot be written" "replace it, or write another as its disk"
  fi
  each=$target
  if $aside; then # the firmware finds no partition table one MiB into the disk
    each=$(losetup --find --show --partscan --sector-size "$(column "$target" LOG-SEC)" --offset 1M \
      --sizelimit $((($(mark_sector "$target") - 2048) * 512)) "$target") ||
      refuse "its system has no loop device" "see its console"
  fi
  printf 'MUSTER_DISK=%s\nMUSTER_TARGET=%s\n' "$each" "$target" >"$chosen"
  wipefs --all --force --quiet "$each"
}

# move_into_place moves the image down by one MiB, with room for the backup GPT, and writes its first MiB last.
move_into_place() {
  local last disk=$MUSTER_TARGET copy=(dd bs=1M iflag=fullblock 'conv=notrunc,fsync' status=none)
  last=$(last_sector "$MUSTER_DISK") && ((last > 0)) && blockdev --flushbufs "$MUSTER_DISK" &&
    last=$((last / 2048 + 16)) && (((last + 2) * 2048 <= $(mark_sector "$disk"))) &&
    "${copy[@]}" if="$disk" skip=1 count=1 of="$chosen.head" &&
    "${copy[@]}" if="$disk" skip=2 count="$last" of="$disk" seek=1 &&
    "${copy[@]}" if="$chosen.head" of="$disk"
}

case $1 in
  before) before ;;
  after)
    if $aside && ! move_into_place; then
      echo "muster: the image cannot be moved into place; $MUSTER_TARGET may be too small"
      exit 1
    fi
    # On a small disk the image reaches the mark's place.
    [ "$(mark_of "$MUSTER_TARGET")" != "begun $cluster $node" ] || mark "$MUSTER_TARGET" written
    if $aside; then losetup --detach "$MUSTER_DISK"; fi
    rm -f "$chosen"
    restart
    ;;
  stopped)
    if $aside && [ -e "$chosen" ]; then losetup --detach "$MUSTER_DISK"; fi
    [ ! -e "$chosen" ] || refuse "its installer failed: $(last_words "$2")" "see its console; it tries again"
    ;;
esac
