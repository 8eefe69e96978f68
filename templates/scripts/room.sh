# shellcheck shell=bash
# shellcheck disable=SC2154 # gen sets disk_floor
# For gen apply: all machines download at once, and a kubelet whose disk gets full evicts pods, whatever their budgets
# say. The plan does not know the size of everything, so each download is watched.

# has_room: checks that more than $disk_floor MiB are free.
has_room() { (($(stat -fc '%a * %S / 1048576' /var/lib) > ${disk_floor:-0})); }

# within_room COMMAND...: ends the command with its processes when the room is used up. $outcome is done, failed or full.
# It is no exit code, because a command before || would ignore set -e.
# shellcheck disable=SC2034 # the caller reads it
within_room() {
  local group
  set -m
  "$@" &
  set +m
  group=$!
  outcome="done"
  while kill -0 "$group" 2>/dev/null; do
    if ! has_room; then
      kill -- "-$group" || :
      wait "$group" || :
      outcome=full
      return
    fi
    sleep 0.1
  done
  wait "$group" || outcome=failed
}
