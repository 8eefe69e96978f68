# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "stopping units" "see systemctl status ${units_off[*]}"

# This step comes before the files, because systemd needs a unit's file to stop and disable it.
run_step() {
  local unit
  keep_units "${units_off[@]}"
  for unit in "${units_off[@]}"; do
    if unit_exists "$unit"; then systemctl disable --now "$unit"; fi
  done
}

undo_step() { undo_units; }
