# shellcheck shell=bash
step "finding the disks of mounts" \
  'connect the right disks, or correct the spec: see docs/configure/disks.md, "Choose a disk by what it is"'

# Each of MOUNTS_SELECTED has the name of a partition, the type of its file system, and a selector: the smallest and the
# largest size, and a pattern for disk_kind. MOUNTS_NAMED are the devices that the spec names in other places.
# MOUNTS_RANDOM has the names of the partitions that may go onto a disk of random bytes.
#
# The state is on the disks, so that it outlasts a reinstall. A blank disk gets a mark, a table with one partition, and
# a file system, and then loses the mark. Only a disk with the mark is written to, and only one without it is mounted.
# The mark is a single block, because sfdisk cannot change a table in one write. It lies just before the partition.
# Later releases have to know it too.
VOLUME_MARK='Muster is making the volume' VOLUME_MARK_AT=$((MIB - 4096))
ONLY_RANDOM='has only random bytes'

# is_named DISK: checks whether the spec names the disk, or a partition of it.
is_named() {
  local device
  for device in "${MOUNTS_NAMED[@]}"; do
    device=$(readlink -m "${device%-part[0-9]*}")
    if [[ $device == "$1" || $device == "$(partition_of "$1" '')"[0-9]* ]]; then return 0; fi
  done
  return 1
}

# partition_of DISK NUMBER: sda1 is on sda, and nvme0n1p1 on nvme0n1.
partition_of() { if [[ $1 == *[0-9] ]]; then echo "$1p$2"; else echo "$1$2"; fi; }

# partitions DISK: prints the number and the name of each partition in the disk's own table.
partitions() { partx --noheadings --raw --output NR,NAME - "$1"; }

# is_random DISK SIZE [inner]: in a MiB of random bytes about 4096 repeat the byte before them, and about 16 of these are
# zeros. Text and patterns are far from the first number, and a single sector of zeros is far from the second.
is_random() {
  local at repeats
  for at in $(spots "$2" "$3"); do
    read_spot "$1" "$2" "$at" >"$RUN/spot" || return
    repeats=$((MIB - $(tr -s '\0-\377' <"$RUN/spot" | wc -c)))
    ((repeats > 3500 && repeats < 4700 && MIB - $(tr -s '\0' <"$RUN/spot" | wc -c) < 100)) || return
  done
}

accepts_random() { [[ " ${MOUNTS_RANDOM[*]} " == *" $1 "* ]]; }

# only_tables DISK SIZE NAME: checks that a disk is unused, apart from the places of a GPT and of the mark.
only_tables() { [[ $(content "$1" "$2" inner) == blank ]] || { accepts_random "$3" && is_random "$1" "$2" inner; }; }

# disk_state DISK SIZE: completes a sentence about a disk. A mark counts only if nobody has used the disk since.
disk_state() {
  local found table name
  found=$(signature "$1") table=$(partitions "$1")
  name=$(read_disk "$1" "$VOLUME_MARK_AT" 4096 | tr -d '\0' | sed -n "s/^$VOLUME_MARK //p")
  if [[ $name && $found == gpt && $table == "1 $name" ]]; then
    echo "has the unfinished $name"
  elif [[ $name && ${found:-gpt} =~ ^(gpt|PMBR)$ && ! $table ]] && only_tables "$1" "$2" "$name"; then
    echo "has the unfinished $name"
  elif [[ $found == gpt && $table =~ ^1\ (muster-disk-[a-z0-9_-]+)($|[[:space:]]) ]]; then
    echo "has ${BASH_REMATCH[1]}"
  elif [[ $found ]]; then
    echo "has ${found//$'\n'/ and }"
  elif is_random "$1" "$2"; then
    echo "$ONLY_RANDOM"
  else
    content "$1" "$2" | sed -E 's/^blank/is &/; s/^data(.*)/has data at\1 MiB/; s/^unreadable(.*)/cannot be read at\1 MiB/'
  fi
}

# survey_disks: prints a line for each disk. The functions of disks.sh are not made for set -e.
survey_disks() (
  set +eE
  trap - ERR
  settle
  for place in "$BLOCK"/*; do
    is_disk "$place" || continue
    disk=/dev/${place##*/} size=$(($(<"$place/size") * 512))
    number=$(sequence "$disk") state=$(disk_state "$disk" "$size")
    if [[ $state == 'is blank' || $state == "$ONLY_RANDOM" ]]; then
      if is_named "$disk"; then state+=', and the spec names it'; fi
      if [[ $(ls "$place/holders") ]]; then state+=', and is in use'; fi
    fi
    if is_removable "$place"; then state+=', and is removable'; fi
    if is_shared "$place"; then state+=', and is in a storage network'; fi
    if [[ $(<"$place/ro") == 1 ]]; then state+=', and is write-protected'; fi
    echo "$disk|$size|$number|$state|$(disk_kind "$place")"
  done 2>/dev/null | tr -cd '\n -~'
)

# same_disk DISK: fails if another disk has got this name since the survey.
same_disk() { [[ -b $1 && $(sequence "$1") == "${numbers[$1]}" ]] || { echo "$1 has gone, or is another disk now" && return 1; }; }

# write_mark DISK TEXT: without a text it writes zeros.
write_mark() {
  printf '%s\0' "$2" >"$RUN/mark"
  same_disk "$1"
  dd if="$RUN/mark" of="$1" bs=4096 seek=$((VOLUME_MARK_AT / 4096)) conv=sync,notrunc,fsync status=none
}

# make_file_system PARTITION TYPE: keeps a file system that is there. mke2fs writes its signature last. mkfs.xfs writes
# it first, and sets sb_inprogress until it has finished.
make_file_system() {
  local found
  head -c 4M "$1" >/dev/null # blkid finds nothing if reads fail
  found=$(signature "$1" || :)
  if [[ $found == xfs && $(od -An -tx1 -j126 -N1 "$1") == ' 01' ]]; then
    wipefs --all "$1"
  elif [[ $found ]]; then
    return 0
  fi
  "mkfs.$2" "$1"
}

# finish_volume DISK NAME TYPE: does what is left to do on a disk with the mark.
finish_volume() {
  if only_tables "$1" "${sizes[$1]}" "$2"; then
    same_disk "$1"
    printf 'label: gpt\nstart=1MiB, name=%s\n' "$2" | sfdisk --quiet --no-reread --no-tell-kernel --wipe never "$1"
  fi
  udevadm settle || :
  partx --update "$1"
  udevadm settle || :
  same_disk "$1"
  make_file_system "$(partition_of "$1" 1)" "$3"
  sync
  write_mark "$1" ''
  udevadm settle || :
}

# note_volume DISK NAME TYPE: writes down the UUID, which the step volume-ids gives to the mount. That is final, so it
# refuses a file system that cannot be mounted as that type.
note_volume() {
  local id partition kind
  partition=$(partition_of "$1" 1)
  id=$(blkid -p -o value -s UUID "$partition" || :)
  if [[ ! $id ]]; then echo "$2 has no file system that can be read, and is not formatted again: repair $partition" && return 1; fi
  kind=$(blkid -p -o value -s TYPE "$partition")
  case $kind:$3 in
  "$3:$3" | ext[23]:ext4 | vfat:msdos) ;;
  *) echo "$2 has $kind, and is not formatted as $3: correct fsType and reinstall, or replace $1 with a blank disk" && return 1 ;;
  esac
  commit "$2" "$id"
  say "$LABEL: $2 is on $1"
}

# shellcheck disable=SC2153 # STATE is of lib.sh
is_noted() { [[ -s $STATE/${1%% *} ]]; }

# holders_of NAME: prints the disks that have a volume, whatever else is true of them.
holders_of() {
  local disk
  for disk in "${disks[@]}"; do
    if [[ ${states[$disk]}, == *" $1,"* ]]; then echo "$disk"; fi
  done
}

# matches_of SELECTOR STATE: prints the disks in that state that match.
matches_of() {
  local disk least most pattern
  read -r least most pattern <<<"$1"
  for disk in "${disks[@]}"; do
    if [[ ${states[$disk]} == "$2" && ${traits[$disk],,} =~ $pattern ]] && ((${sizes[$disk]} >= least && ${sizes[$disk]} <= most))
    then echo "$disk"; fi
  done
}

# seekers_of SELECTOR: counts the mounts with this selector that lack a disk. Each of them may have any of its disks.
seekers_of() {
  local volume count=0
  for volume in "${wanted[@]}"; do
    if [[ ${volume#* * } == "$1" && ! $(holders_of "${volume%% *}") ]]; then count=$((count + 1)); fi
  done
  echo "$count"
}

# choose_blank NAME SELECTOR: in a cloud a match with random bytes is probably the volume that the spec means, and a
# blank one next to it an instance store, which loses its data when the machine stops.
choose_blank() {
  local found random needed
  mapfile -t found < <(matches_of "$2" 'is blank')
  mapfile -t random < <(matches_of "$2" "$ONLY_RANDOM")
  if accepts_random "$1"; then found=("${random[@]}" "${found[@]}") random=(); fi
  needed=$(seekers_of "$2")
  if [[ $MOUNTS_IN_CLOUD && ${random[0]} ]]; then
    troubles[$1]="$1: ${random[0]} matches, but $ONLY_RANDOM: if it is a new encrypted volume, set acceptRandomData: true on the mount"
  elif ((${#found[@]} != needed)); then
    troubles[$1]="$1: the number of blank disks that match is ${#found[@]}, and has to be $needed${found[0]:+: ${found[*]}}"
  else
    chosen[$1]=${found[0]} states[${found[0]}]="is chosen for $1"
  fi
}

# choose_volume LINE: puts the disk for one of MOUNTS_SELECTED into chosen, or into troubles why there is none.
choose_volume() {
  local name selector found
  read -r name _ selector <<<"$1"
  mapfile -t found <<<"$(holders_of "$name")"
  if [[ ! ${found[0]} ]]; then
    choose_blank "$name" "$selector"
  elif ((${#found[@]} > 1)) || [[ ${states[${found[0]}]} == *,* ]]; then
    troubles[$name]="$name has to be on one fixed disk, and is on ${found[*]}"
  else
    chosen[$name]=${found[0]}
  fi
}

# choose_volumes LINE...: writes to no disk. When one mount has taken its disk, a wider selector may have only one left.
choose_volumes() {
  local volume wanted=("$@")
  for _; do
    troubles=()
    for volume; do choose_volume "$volume"; done
  done
}

# make_volume NAME TYPE: does what is left to do on the chosen disk.
make_volume() {
  local disk=${chosen[$1]}
  if [[ ${states[$disk]} != "has $1" ]]; then
    hash sfdisk partx "mkfs.$2" || { echo "install the package of that program, and add it to packages.extra" && return 1; }
    if [[ ${states[$disk]} == "is chosen for $1" ]]; then write_mark "$disk" "$VOLUME_MARK $1"; fi
    finish_volume "$disk" "$1" "$2"
  fi
  note_volume "$disk" "$1" "$2"
}

# read_disks: fills disks, and the caller's maps sizes, numbers, states and traits.
read_disks() {
  local disk size number state kind
  # Ubuntu's dd in Rust may fail to read past the cache.
  if hash gnudd 2>/dev/null; then hash -p "$(command -v gnudd)" dd; fi
  survey_disks >"$RUN/disks"
  disks=()
  while IFS='|' read -r disk size number state kind; do
    disks+=("$disk")
    sizes[$disk]=$size numbers[$disk]=$number states[$disk]=$state traits[$disk]=$kind
  done <"$RUN/disks"
}

list_disks() {
  local disk
  for disk in "${disks[@]}"; do echo "  $disk (size: $((${sizes[$disk]} / 1000000))M, ${traits[$disk]}) ${states[$disk]}"; done
}

done_already() {
  local volume
  for volume in "${MOUNTS_SELECTED[@]}"; do is_noted "$volume" || return; done
}

run_step() {
  local line name type pending=()
  declare -A sizes numbers states traits chosen troubles
  read_disks
  list_disks | while IFS= read -r line; do say "$line"; done
  for line in "${MOUNTS_SELECTED[@]}"; do
    if ! is_noted "$line"; then pending+=("$line"); fi
  done
  choose_volumes "${pending[@]}"
  for line in "${pending[@]}"; do
    read -r name type _ <<<"$line"
    if [[ ${chosen[$name]} ]]; then make_volume "$name" "$type"; fi
  done
  if ((${#troubles[@]})); then printf '%s\n' "${troubles[@]}" && return 1; fi
}
