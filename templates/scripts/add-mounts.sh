# shellcheck shell=bash
# shellcheck disable=SC2154 # gen and the step volumes have the variables
# Decides what gen apply does for each of MOUNTS on a running machine, with the functions of the steps volumes and
# mounts. It writes to no disk. The job decides again, and continues only if the result is that of the plan.

END_USE='stop the pods and processes that use it, including those of DaemonSets, and unmount it'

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

# is_empty DIRECTORY: fails if the directory cannot be read.
is_empty() {
  local files
  if [[ ! -e $1 ]]; then return; fi
  files=$(ls -A "$1") && [[ ! $files ]]
}

# old_sources DIRECTORY: prints what was mounted there, by /etc/fstab and by the spec that was applied last.
old_sources() {
  local i source
  maybe findmnt --fstab -no SOURCE --mountpoint "$1"
  for i in "${!replaced_sources[@]}"; do
    if [[ ${replaced_mounts[i]} != "$1" ]]; then continue; fi
    source=${replaced_sources[i]}
    if [[ $source == PARTLABEL=* ]] && is_noted "${source#*=}"; then source=UUID=$(<"$STATE/${source#*=}"); fi
    echo "$source"
  done
}

# old_users DIRECTORY SOURCE: prints who still uses the file system that SOURCE replaces. Their writes would be lost.
old_users() {
  local old users=''
  while read -r old; do
    if [[ $old != "$2" && ! $users ]]; then users=$(source_users "$old"); fi
  done < <(old_sources "$1")
  echo "${users:-$(unmounted_users "$1")}"
}

# mount_point_problem DIRECTORY SOURCE: prints why nothing may be mounted there.
mount_point_problem() {
  local users
  if mountpoint -q "$1"; then
    echo "something else is mounted there: unmount it, or add -keep disks if you have set this mount up manually"
  elif ! is_replaced "$1" && findmnt --fstab --mountpoint "$1" &>/dev/null; then
    echo "/etc/fstab already has a line for it: remove the line, or add -keep disks if you have set this mount up manually"
  elif ! is_empty "$1"; then
    echo "the directory has files, which the mount would hide, or cannot be read: move them away, or choose another path"
  else
    users=$(old_users "$1" "$2")
    if [[ $users ]]; then echo "its old file system is still in use ($users): $END_USE"; fi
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

# decide_file_system ACTION DISK DEVICE TYPE OPTIONS: refuses a type that is certain to fail. Others, such as auto, may
# work. The subvolumes of btrfs share their device by design.
decide_file_system() {
  local found users='' known='^(ext|xfs|btrfs|f2fs)$'
  found=$(maybe blkid -p -o value -s TYPE "$3")
  if [[ $found != btrfs || ,$5 != *,subvol* ]]; then users=$(device_users "$3"); fi
  if [[ $users ]]; then
    echo "refuse - - $3 is in use ($users): choose another disk, or $END_USE"
  elif [[ ${found%[234]} =~ $known && ${4%[234]} =~ $known && ${found%[234]} != "${4%[234]}" ]]; then
    echo "refuse - - $3 has $found, but fsType is $4: correct fsType, or use a blank disk"
  else
    echo "$1 $(identify "$2")"
  fi
}

# decide_format DISK TYPE: the packages that this run installs may bring mkfs.
decide_format() {
  local users
  users=$(device_users "$1")
  if [[ $users ]]; then
    echo "refuse - - $1 is in use ($users): choose another disk"
  elif ((${#packages[@]} == 0)) && ! command -v "mkfs.$2" >/dev/null; then
    echo "refuse - - mkfs.$2 is not installed: add its package to packages.extra"
  else
    echo "format $(identify "$1")"
  fi
}

# refuse_volume NAME: says why no disk was chosen, and lists the disks.
refuse_volume() {
  local selector found disk link
  # shellcheck disable=SC2034 # seekers_of reads it
  local wanted=("${MOUNTS_SELECTED[@]}")
  selector=$(printf '%s\n' "${MOUNTS_SELECTED[@]}" | sed -n "s/^$1 [^ ]* //p")
  mapfile -t found < <(matches_of "$selector" 'is blank' && if accepts_random "$1"; then matches_of "$selector" "$ONLY_RANDOM"; fi)
  if [[ $(holders_of "$1") ]] || ((${#found[@]} <= $(seekers_of "$selector"))); then
    echo "refuse - - ${troubles[$1]}"
    list_disks
    return
  fi
  echo "refuse - - ${#found[@]} blank disks match its diskSelector: narrow the selector, detach the surplus disks," \
    "or replace diskSelector and label with the device of one of these:"
  for disk in "${found[@]}"; do
    link=$(maybe udevadm info -q symlink -n "$disk" | tr -cd '\n -~' | tr ' ' '\n' | sed -n 's|^disk/by-id/|/dev/&|p' | sort | sed -n 1p)
    echo "  $(identify "$disk" | cut -d' ' -f3-)${link:+, device: $link}"
  done
}

# decide_volume NAME TYPE OPTIONS: a disk that was replaced still has the volume's name, but not the recorded UUID.
decide_volume() {
  local disk=${chosen[$1]} partition action=mount
  if [[ ! $disk ]]; then
    refuse_volume "$1"
  elif [[ ${states[$disk]} == "has $1" ]]; then
    partition=$(partition_of "$disk" 1)
    if is_noted "$1" && [[ $(<"$STATE/$1") != "$(maybe blkid -p -o value -s UUID "$partition")" ]]; then action=switch; fi
    decide_file_system "$action" "$disk" "$partition" "$2" "$3"
  else
    decide_format "$disk" "$2"
  fi
}

# with_own_note COMMAND...: runs examine or format with gen apply's own note of an interrupted mkfs. That note is removed
# as soon as anything else is applied, because the disk may be in use from then on. The first boot's note may be stale.
with_own_note() { STATE=$APPLY "$@"; }

# decide_device DEVICE TYPE OPTIONS: set -e has to act in examine, so that function runs outside of any condition.
decide_device() {
  local device found
  device=$(device_of "$1")
  if [[ -d $device || ! $1 =~ ^(/dev/|(PART)?(LABEL|UUID)=) ]]; then
    echo "mount - - $1"
  elif [[ ! -b $device ]]; then
    echo "refuse - - $1 does not exist: attach the disk, or correct the mount's device"
  elif is_pod_volume "$device"; then
    echo "refuse - - $1 is a Kubernetes volume: choose another disk"
  elif [[ $(maybe blkid -p -o value -s USAGE "$device") == filesystem ]]; then
    decide_file_system mount "$device" "$device" "$2" "$3"
  elif [[ " ${MOUNTS_FORMAT[*]} " != *" $1 "* ]]; then
    echo "refuse - - $1 has no file system: set format: true if it is a new disk"
  else
    found=$(trap - ERR && set +e; (set -e; with_own_note examine "$1"; echo "$examined") 2>/dev/null; :)
    case $found in
    unused) decide_format "$device" "$2" ;;
    signed) echo "refuse - - $1 has a partition table or a volume, and no file system: choose another device" ;;
    *) echo "refuse - - ${found:-$1 cannot be read}" ;;
    esac
  fi
}

# decide_mounts: prints "DIRECTORY format|mount|switch|refuse DEVICE ID TEXT" for each mount. switch mounts another file
# system than the last one. Indented lines continue a text.
decide_mounts() {
  local line source directory type options problem
  if ((${#MOUNTS_SELECTED[@]})); then choose_new_volumes; fi
  for line in "${MOUNTS[@]}"; do
    read -r source directory type options _ <<<"$line"
    directory=${directory//\\134/\\}
    problem=$(mount_point_problem "$directory" "$source")
    printf '%s ' "$directory"
    if [[ $problem ]]; then
      echo "refuse - - $problem"
    elif is_selected "$source"; then
      decide_volume "${source#*=}" "$type" "$options"
    else
      decide_device "$source" "$type" "$options"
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
