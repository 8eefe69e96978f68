# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "enabling and masking units" "see journalctl -u with the unit's name; its log stays when the unit is removed again"

start_unit() {
  local status=0
  timeout "$WAIT" systemctl start "$1" || status=$?
  if ((status == 124)); then fail "time has run out: $1 is still starting after $WAIT s, which -timeout sets"; fi
  if ((status)); then fail "$1 does not start"; fi
}

run_step() {
  local unit
  keep_units "${units_unmasked[@]}" "${units_on[@]}" "${units_masked[@]}"
  for unit in "${units_unmasked[@]}"; do systemctl unmask "$unit"; done
  for unit in "${units_masked[@]}"; do systemctl mask "$unit"; done
  for unit in "${units_on[@]}"; do
    systemctl enable "$unit"
    if [[ $unit != *@.* ]]; then start_unit "$unit"; fi
  done
}

undo_step() { undo_units; }
