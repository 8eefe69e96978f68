# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "enabling and masking units" "see systemctl status ${units_on[*]} ${units_masked[*]}"

run_step() {
  local unit
  keep_units "${units_unmasked[@]}" "${units_on[@]}" "${units_masked[@]}"
  for unit in "${units_unmasked[@]}"; do systemctl unmask "$unit"; done
  for unit in "${units_masked[@]}"; do systemctl mask "$unit"; done
  for unit in "${units_on[@]}"; do
    systemctl enable "$unit"
    if [[ $unit != *@.* ]]; then timeout "$WAIT" systemctl start "$unit"; fi
  done
}

undo_step() { undo_units; }
