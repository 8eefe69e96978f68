# shellcheck shell=bash
step "cleaning the image for cloning" "see the output above: /etc and /var must be writable"

# forget_records: of the steps' records only those stay that the first boot compares with what it finds. Others would make
# it skip work, or take the image for a machine that has lost its power.
forget_records() {
  local i
  find "$STATE" -mindepth 1 -maxdepth 1 ! -name binaries ! -name baked ! -name keys -exec rm -rf {} +
  for i in "${!KEY_FILES[@]}"; do commit "keys/${KEY_FILES[i]##*/}" "${KEY_FINGERPRINTS[i]}"; done
}

# erase: erases what find_erased names. An empty machine-id is made anew at the next start, and unlike a missing one it
# does not make systemd enable all units by their presets.
erase() {
  local file
  if booted; then systemctl stop systemd-random-seed.service || :; fi # or else it writes a seed at the shutdown
  if mountpoint -q /etc/machine-id; then umount /etc/machine-id; fi
  find_erased
  rm -rf --one-file-system "${REMOVED[@]}"
  truncate -s0 "${EMPTIED[@]}"
  for file in "${EDITED[@]}"; do lines_of others "$file" | atomic_write "$file" "$(stat -Lc %a "$file")"; done
  echo localhost >/etc/hostname
  if [[ -e /etc/iscsi/initiatorname.iscsi ]]; then echo GenerateName=yes >/etc/iscsi/initiatorname.iscsi; fi
}

done_already() { [[ -e $RUN/clean ]]; }

run_step() {
  local users
  end_runtime
  give_back
  if [[ -d /var/lib/apt/lists ]]; then apt-get clean && find /var/lib/apt/lists -type f ! -name lock -delete; fi
  erase
  forget_records
  sync
  users=$(awk -F: '$2 ~ /^\$/ { print $1 }' /etc/shadow | paste -sd' ')
  if [[ $users ]]; then say "$LABEL: warning: on each clone these users have the image's password: $users"; fi
  : >"$RUN/clean"
}
