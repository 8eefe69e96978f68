# shellcheck shell=bash
# shellcheck disable=SC2154 # gen and the step volumes have the variables
# Decides what gen apply does for each of MOUNTS on a running machine, with the functions of the steps volumes and
# mounts. It writes to no disk. The job decides again, and continues only if the result is that of the plan.

# serial_of DISK
serial_of() {
  local properties
  properties=$(maybe udevadm info -q property -n "$1")
  { sed -n 's/^ID_SCSI_SERIAL=//p' <<<"$properties" && sed -n 's/^ID_SERIAL_SHORT=//p' <<<"$properties" &&
    sed -n 's/^ID_SERIAL=//p' <<<"$properties"; } | sed -n 1p
}

# is_pod_volume DEVICE: a blank CSI volume looks like a local disk. But the kubelet bind-mounts a raw block volume, and
# most clouds derive the serial number from the volume's ID, which the Node lists.
is_pod_volume() {
  local serial ids=${attached_volumes[*]}
  if grep -q " /${1##*/} [^ ]*/volumeDevices/" /proc/self/mountinfo; then return; fi
  serial=$(serial_of "$1")
  serial=${serial//[^[:alnum:]]/} ids=${ids//[^[:alnum:] ]/}
  ((${#serial} >= 6)) && [[ ${ids,,} == *"${serial,,}"* ]]
}

# identify DEVICE: prints the device, a word that changes when another disk gets its name, and a description.
identify() {
  local place=$BLOCK/${1##*/} size serial
  if [[ ! -e $place ]]; then place=$(dirname "$BLOCK"/*/"${1##*/}"); fi
  size=$(blockdev --getsize64 "$1") serial=$(serial_of "$1")
  echo "$1 $(</proc/sys/kernel/random/boot_id):$(maybe sequence "$place")" \
    "$1 (size: $((size / 1000000))M, $(maybe disk_kind "$place"), serial: ${serial:-none})" | tr -cd '\n -~'
}

is_replaced() { [[ " ${replaced_mounts[*]} " == *" $1 "* ]]; }

has_files() { [[ -e $1 && $(ls -A "$1") ]]; }

# mount_point_problem DIRECTORY: prints why nothing may be mounted there.
mount_point_problem() {
  if mountpoint -q "$1"; then
    echo "something else is mounted there: unmount it, or add -keep disks if you have set this mount up manually"
  elif ! is_replaced "$1" && findmnt --fstab --mountpoint "$1" &>/dev/null; then
    echo "/etc/fstab already has a line for it: remove the line, or add -keep disks if you have set this mount up manually"
  elif has_files "$1"; then
    echo "the directory has files, which the mount would hide: move them away, or choose another path"
  fi
}

# choose_new_volumes: a job ignores the blank disks that were attached after its plan.
choose_new_volumes() {
  local disk
  read_disks
  for disk in "${disks[@]}"; do
    if is_pod_volume "$disk"; then
      states[$disk]+=', and is a Kubernetes volume'
    elif [[ ${mount_plan[*]} && ${mount_plan[*]} != *" $disk "* ]]; then
      states[$disk]+=', and is not in the plan'
    fi
  done
  choose_volumes "${MOUNTS_SELECTED[@]}"
}

# decide_file_system ACTION DISK DEVICE TYPE: refuses a type that is certain to fail. Others, such as auto, may work.
decide_file_system() {
  local found known='^(ext|xfs|btrfs|f2fs)$'
  found=$(maybe blkid -p -o value -s TYPE "$3")
  if [[ ${found%[234]} =~ $known && ${4%[234]} =~ $known && ${found%[234]} != "${4%[234]}" ]]; then
    echo "refuse - - $3 has $found, but fsType is $4: correct fsType, or use a blank disk"
  else
    echo "$1 $(identify "$2")"
  fi
}

# decide_volume NAME TYPE: a disk that was replaced still has the volume's name, but not the recorded UUID.
decide_volume() {
  local disk=${chosen[$1]} partition action=mount
  if [[ ! $disk ]]; then
    echo "refuse - - ${troubles[$1]}"
    list_disks
  elif [[ ${states[$disk]} == "has $1" ]]; then
    partition=$(partition_of "$disk" 1)
    if is_noted "$1" && [[ $(<"$STATE/$1") != "$(maybe blkid -p -o value -s UUID "$partition")" ]]; then action=switch; fi
    decide_file_system "$action" "$disk" "$partition" "$2"
  else
    echo "format $(identify "$disk")"
  fi
}

# decide_device DEVICE TYPE: set -e has to act in examine, so that function runs outside of any condition.
decide_device() {
  local device found
  case $1 in
  /dev/*) device=$(readlink -m "$1") ;;
  LABEL=* | UUID=* | PARTLABEL=* | PARTUUID=*) device=$(maybe findfs "$1") ;;
  *) echo "mount - - $1" && return ;;
  esac
  if [[ -d $device ]]; then
    echo "mount - - $1"
  elif [[ ! -b $device ]]; then
    echo "refuse - - $1 does not exist: attach the disk, or correct the mount's device"
  elif is_pod_volume "$device"; then
    echo "refuse - - $1 is a Kubernetes volume: choose another disk"
  elif [[ $(maybe blkid -p -o value -s USAGE "$device") == filesystem ]]; then
    decide_file_system mount "$device" "$device" "$2"
  elif [[ " ${MOUNTS_FORMAT[*]} " != *" $1 "* ]]; then
    echo "refuse - - $1 has no file system: set format: true if it is a new disk"
  else
    found=$(trap - ERR && set +e; (set -e; examine "$1"; echo "$examined") 2>/dev/null; :)
    case $found in
    unused) echo "format $(identify "$device")" ;;
    signed) echo "refuse - - $1 has a partition table or a volume, and no file system: choose another device" ;;
    *) echo "refuse - - ${found:-$1 cannot be read}" ;;
    esac
  fi
}

# decide_mounts: prints "DIRECTORY format|mount|switch|refuse DEVICE ID TEXT" for each mount. switch mounts another file
# system than the last one. Indented lines continue a text.
decide_mounts() {
  local line source directory type problem
  if ((${#MOUNTS_SELECTED[@]})); then choose_new_volumes; fi
  for line in "${MOUNTS[@]}"; do
    read -r source directory type _ <<<"$line"
    directory=${directory//\\134/\\}
    problem=$(mount_point_problem "$directory")
    printf '%s ' "$directory"
    if [[ $problem ]]; then
      echo "refuse - - $problem"
    elif is_selected "$source"; then
      decide_volume "${source#*=}" "$type"
    else
      decide_device "$source" "$type"
    fi
  done
}

is_selected() { [[ " ${MOUNTS_SELECTED[*]%% *} " == *" ${1#PARTLABEL=} "* ]]; }

# plan_mounts: is the call. It has its own scratch directory, because a dry run may overlap with a job.
plan_mounts() (
  set +u
  # shellcheck disable=SC2034 # the step volumes fills them
  declare -A sizes numbers states traits chosen troubles
  RUN=$(mktemp -d /run/muster-disks.XXXXXX)
  trap 'rm -rf "$RUN"' EXIT
  answer plan_mounts decide_mounts
)
