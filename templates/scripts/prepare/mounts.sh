# shellcheck shell=bash
step "mounting file systems" "see lsblk -f and /etc/fstab: the device has to be there, and its type may need a package"

# This step runs after the packages, because they may bring the programs for a type. MOUNTS are lines for /etc/fstab.

# in_fstab LINE: checks that /etc/fstab has the line.
in_fstab() { grep -qsxF -- "$1" /etc/fstab; }

# format DEVICE TYPE: makes a file system if the device has nothing that wipefs knows. Without -F an old mke2fs asks whether a whole
# disk is meant.
format() {
  local found sure=()
  found=$(wipefs "$1")
  if [[ $found ]]; then return; fi
  if [[ $2 == ext? ]]; then sure=(-F); fi
  "mkfs.$2" "${sure[@]}" "$1"
  sync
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
  local line device folder type service
  # The runtime may have started with its package, and its data may be about to be hidden. Its own step starts it again.
  for service in "$RUNTIME_SERVICE" containerd.service; do
    if systemctl is-active --quiet "$service"; then systemctl stop "$service"; fi
  done
  for line in "${MOUNTS[@]}"; do
    read -r device folder type _ <<<"$line"
    folder=${folder//\\134/\\}
    if ! in_fstab "$line"; then
      if mountpoint -q "$folder" || findmnt --fstab "$folder" &>/dev/null; then
        echo "the image mounts something else at $folder" && return 1
      fi
      if [[ " ${MOUNTS_FORMAT[*]} " == *" $device "* ]]; then format "$device" "$type"; fi
      add_line "$line"
    fi
    mkdir -p "$folder"
    systemctl daemon-reload
    mountpoint -q "$folder" || mount "$folder"
  done
  if [[ $(ls -A /var/lib/etcd 2>/dev/null) == lost+found ]]; then rmdir /var/lib/etcd/lost+found; fi
}
