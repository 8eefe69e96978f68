# shellcheck shell=bash
step "setting features of network interfaces" "ethtool -k INTERFACE lists the features, and marks those that cannot be changed as fixed"

features() { ethtool -k "$1" | sed -nE 's/^\s*([^ :]+): (on|off).*/\1 \2/p'; }

# All features are noted, because the kernel switches off those that depend on one.
run_step() {
  local name
  for name in "${OFFLOAD[@]%% *}"; do
    if ip link show dev "$name" &>/dev/null; then features "$name" | atomic_write "$JOB/features/$name"; fi
  done
  borrow_step prepare_offload
  run_step
}

# A feature may need a later one, and the name of a group sets all of its members. So it takes several rounds.
undo_step() {
  local file name feature state
  for file in "$JOB"/features/*; do
    name=${file##*/}
    if ! ip link show dev "$name" &>/dev/null; then continue; fi
    for _ in 1 2 3; do
      while read -r feature state; do
        ethtool -K "$name" "$feature" "$state" || :
      done < <(grep -vxFf <(features "$name") "$file" || :)
    done
    features "$name" | cmp - "$file"
  done
}
