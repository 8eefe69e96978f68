# shellcheck shell=bash
step "mounting file systems" "see lsblk -f and /etc/fstab: the device has to be there, and its type may need a package"

# This step runs after the packages, because they may bring the programs for a type. MOUNTS are lines for /etc/fstab.

# in_fstab LINE: checks that /etc/fstab has the line.
in_fstab() { grep -qsxF -- "$1" /etc/fstab; }

# copy_ends DEVICE FILE: copies both ends of a device, where all signatures are, into a sparse file of the same size.
# wipefs takes a device whose reads fail for a blank one, and dd does not.
copy_ends() {
  local size skip
  size=$(blockdev --getsize64 "$1")
  if ((size == 0)); then echo "$1 has no size yet" && return 1; fi
  : >"$2"
  truncate -s "$size" "$2"
  for skip in 0 $((size >> 20 > 8 ? (size >> 20) - 8 : 0)); do
    dd if="$1" of="$2" bs=1M count=9 skip="$skip" seek="$skip" iflag=fullblock conv=notrunc ||
      { echo "$1 cannot be read, so it is not formatted" && return 1; }
  done
}

# zeros BYTES FILE: checks that a file begins with that many bytes of zero.
zeros() { cmp -s -n "$1" "$2" /dev/zero; }

# format DEVICE TYPE: makes a file system if the device has no signature that wipefs knows. Data behind a first block
# of zeros are what is left of a file system that fsck may repair, or of an interrupted mkfs. A new disk need not be
# zero: encrypted ones read as noise. Without -F an old mke2fs asks whether a whole disk is meant.
format() {
  local found sure=() copy=$RUN/disk
  found=$(wipefs "$1")
  if [[ $found ]]; then return; fi
  copy_ends "$1" "$copy"
  found=$(wipefs "$copy")
  if [[ ! $found ]] && zeros 4096 "$copy" && ! zeros $((4 << 20)) "$copy" && ! recorded formatting "$1"; then
    echo "$1 has data behind an erased first block, and is not formatted. Repair it with fsck, or give its data up:" \
      "dd if=/dev/zero of=$1 bs=1M count=4"
    return 1
  fi
  rm "$copy"
  if [[ $found ]]; then return; fi
  if [[ $2 == ext? ]]; then sure=(-F); fi
  commit formatting "$1"
  "mkfs.$2" "${sure[@]}" "$1"
  sync
  rm "$STATE/formatting"
}

# make_folders DEVICE FOLDER OPTIONS: makes the folder, and the source of a bind mount. The folder becomes immutable,
# so that nothing is written to the disk below it while the file system is missing.
make_folders() {
  local source
  printf -v source %b "$1"
  if [[ ,$3, =~ ,r?bind, && ! -e $source ]]; then mkdir -p "$source"; fi
  mkdir -p "$2"
  if [[ $source -ef $2 ]]; then return; fi
  chattr +i "$2/." || say "$LABEL: $2 cannot be made immutable: programs can write there while $1 is not mounted"
}

# add_line LINE: adds a line to /etc/fstab, which the image may not have.
add_line() {
  local old=""
  if [[ -s /etc/fstab ]]; then old=$(</etc/fstab)$'\n'; fi
  atomic_write /etc/fstab "$(stat -c %a /etc/fstab 2>/dev/null || :)" <<<"$old$1"
}

done_already() {
  local line device folder
  for line in "${MOUNTS[@]}"; do
    read -r device folder _ <<<"$line"
    folder=${folder//\\134/\\}
    if ! in_fstab "$line" || ! mountpoint -q "$folder"; then echo "$device is not mounted at $folder" && return 1; fi
  done
  [[ ! -d /var/lib/etcd/lost+found || $(ls -A /var/lib/etcd) != lost+found ]] # kubeadm wants this folder empty
}

run_step() {
  local line device folder type options service
  # The runtime may have started with its package, and its data may be about to be hidden. Its own step starts it again.
  for service in "$RUNTIME_SERVICE" containerd.service; do
    if systemctl is-active --quiet "$service"; then systemctl stop "$service"; fi
  done
  for line in "${MOUNTS[@]}"; do
    read -r device folder type options _ <<<"$line"
    folder=${folder//\\134/\\}
    if ! in_fstab "$line"; then
      if mountpoint -q "$folder" || findmnt --fstab "$folder" &>/dev/null; then
        echo "the image mounts something else at $folder" && return 1
      fi
      make_folders "$device" "$folder" "$options"
      if [[ " ${MOUNTS_FORMAT[*]} " == *" $device "* ]]; then format "$device" "$type"; fi
      add_line "$line"
    fi
    mkdir -p "$folder"
    systemctl daemon-reload
    mountpoint -q "$folder" || mount "$folder"
    # With nofail, mount also succeeds if the device is not there. Later lines may be about folders on it.
    mountpoint -q "$folder" || { echo "$device is not there, so nothing is mounted at $folder" && return 1; }
    # A new file system has no label. Some kinds, such as NFS, take none.
    if [[ $SELINUX == enforcing && -e /sys/fs/selinux/enforce ]]; then restorecon "$folder" || :; fi
  done
  if [[ $(ls -A /var/lib/etcd 2>/dev/null) == lost+found ]]; then rmdir /var/lib/etcd/lost+found; fi
}
