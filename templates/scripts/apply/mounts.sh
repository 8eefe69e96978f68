# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "adding mounts" "run gen apply -dry-run for a new plan, and see docs/configure/disks.md"

# MOUNTS has only the mounts of this job, and mount_plan has the lines of decide_mounts that the user has confirmed.

# drop_fstab_line DIRECTORY
drop_fstab_line() {
  local line directory rest=''
  while IFS= read -r line || [[ $line ]]; do
    read -r _ directory _ <<<"${line%%#*}"
    if [[ ${directory//\\134/\\} != "$1" ]]; then rest+=$line$'\n'; fi
  done </etc/fstab
  printf %s "$rest" | atomic_write /etc/fstab "$(stat -c %a /etc/fstab)"
}

# add_mount LINE DECISION: the directory is immutable before it is checked again, so no pod can write to it afterwards.
add_mount() {
  local line=$1 source type options directory action
  read -r source _ type options _ <<<"$1"
  read -r directory action _ <<<"$2"
  make_folders "$source" "$directory" "$options"
  if ! is_empty "$directory"; then fail "$directory has files, which the mount would hide"; fi
  if is_selected "$source"; then
    back_up "$STATE/${source#*=}"
    make_volume "${source#*=}" "$type"
    line="UUID=$(<"$STATE/${source#*=}") ${line#* }"
  elif [[ $action == format ]]; then
    [[ "$directory $(decide_device "$source" "$type" "$options")" == "$2" ]] || fail "$source has changed since the plan was made"
    with_own_note format "$source" "$type"
  fi
  if is_replaced "$directory"; then drop_fstab_line "$directory"; fi
  add_line "$line"
  mount_folder "$source" "$directory"
}

run_step() {
  local i
  # shellcheck disable=SC2034 # the step volumes fills them
  declare -A sizes numbers states traits chosen troubles
  borrow_step prepare_volumes
  borrow_step prepare_mounts
  decide_mounts >"$RUN/mounts"
  if [[ $(<"$RUN/mounts") != "$(printf '%s\n' "${mount_plan[@]}")" ]]; then
    grep -v '^ ' "$RUN/mounts" | cut -d' ' -f1,5-
    fail "the disks or mount points have changed since the plan was made, so nothing was formatted"
  fi
  back_up /etc/fstab
  commit apply/job/mounting
  for i in "${!MOUNTS[@]}"; do add_mount "${MOUNTS[i]}" "${mount_plan[i]}"; done
}

# The rollback has restored /etc/fstab, and erases nothing. After a power cut systemd may be about to mount the disk.
undo_step() {
  local i directory
  if ! recorded apply/job/mounting; then return; fi
  if ! recorded apply/job/interrupted; then rm -f "$APPLY/formatting"; fi # only an interrupted mkfs is resumed
  for ((i = ${#mount_plan[@]} - 1; i >= 0; i--)); do
    directory=${mount_plan[i]%% *}
    maybe systemctl stop "$(readlink -m "$directory")"
    if mountpoint -q "$directory"; then umount --lazy "$directory"; fi
    if ! is_replaced "$directory"; then maybe chattr -i "$directory/."; fi
  done
}
