# shellcheck shell=bash
step "letting the root file system follow its disk" "see the output above: /etc/systemd/system must be writable"

# cloud-init grows the root file system at each start, but it is switched off when the machine has joined. A unit takes
# over. The step writes the unit and its script, so that they take no room in user-data.
GROW_UNIT=muster-grow-root.service GROW_SCRIPT=$STATE/grow-root.sh

# switched_off FOLDER: checks whether the system in the folder forbids cloud-init to grow its root.
switched_off() {
  local setting='growpart:(devices:[^:]*|ignore_growroot_disabled:[a-z]*)*mode:|resize_rootfs:'
  cat "$1"/etc/cloud/cloud.cfg{,.d/*.cfg} 2>/dev/null | sed 's/#.*//; s/noblock/true/' | tr -d " \t\r\n{},\"'" |
    grep -Eiq "($setting)(off|false|no)"
}

# follow_disk FOLDER RECORD: grows the partition and the file system that are mounted at the folder. RECORD has the
# partition's start and size from the last time that it reached the end of its disk. Without that nothing grows, because
# somebody has left the space free.
follow_disk() {
  local device kind partition disk start size other noted_start noted_size slack=32768 # sectors of 512 bytes
  if [[ -e ${1%/}/etc/growroot-disabled ]]; then echo "not grown: there is /etc/growroot-disabled" && return; fi
  if switched_off "$1"; then echo "not grown: that is switched off in /etc/cloud" && return; fi
  read -r device kind < <(findmnt -rno SOURCE,FSTYPE "$1" | tail -n 1)
  device=$(readlink -m "$device")
  partition=$(readlink -m "/sys/class/block/${device##*/}")
  disk=${partition%/*}
  if [[ ! -e $partition/partition || ! $kind =~ ^(ext4|xfs)$ ]]; then echo "not grown: it is no partition with ext4 or XFS" && return; fi
  start=$(<"$partition/start")
  size=$(<"$partition/size")
  for other in "$disk"/*/start; do
    if (($(<"$other") > start)); then rm -f "$2" && echo "not grown: another partition follows $device" && return; fi
  done
  if [[ -s $2 ]]; then read -r noted_start noted_size <"$2"; fi
  if (($(<"$disk/size") - start - size > slack)); then
    if [[ "$noted_start $noted_size" != "$start $size" ]]; then echo "not grown: the space after $device was left free" && return; fi
    # The disk may be full. 1 means that the partition cannot grow, as at the 2 TiB of an MBR.
    TMPDIR=/run growpart "/dev/${disk##*/}" "$(<"$partition/partition")" || (($? == 1))
    size=$(<"$partition/size")
  fi
  if [[ "$noted_start $noted_size" == "$start $size" ]]; then return; fi
  # The record is written last, so after a power cut the file system still follows its partition.
  if [[ $noted_start == "$start" ]]; then
    if [[ $kind == xfs ]]; then xfs_growfs -d "$1"; else resize2fs "$device"; fi
  fi
  echo "$start $size" >"$2.muster-new"
  rename_synced "$2.muster-new" "$2"
}

# shellcheck disable=SC2016 # the script expands it
grow_script() { printf '%s\n' 'set -e' "$(declare -f rename_synced switched_off follow_disk)" 'follow_disk "${1:?}" "${2:?}"'; }

done_already() { recorded root-disk "$(grow_script | sha256sum)"; }

run_step() {
  local unit=/etc/systemd/system/$GROW_UNIT
  grow_script | atomic_write "$GROW_SCRIPT"
  if [[ ! -e $STATE/root-disk && ! -L $unit ]]; then # a unit that people have switched off stays off
    printf '%s\n' '[Unit]' 'Description=Muster: grow the root file system with its disk' 'ConditionVirtualization=!container' \
      'Before=kubelet.service' '[Service]' 'Type=oneshot' "ExecStart=/bin/bash $GROW_SCRIPT / $STATE/root-partition" \
      '[Install]' 'WantedBy=multi-user.target' | atomic_write "$unit"
    systemctl enable --no-reload "$GROW_UNIT" # systemd reads a new unit when it is started
    systemctl start --no-block "$GROW_UNIT"
    sync
  fi
  commit root-disk "$(grow_script | sha256sum)"
}
