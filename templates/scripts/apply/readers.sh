# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "restarting the services that read the files" "see systemctl status ${readers[*]#* }"

# Each of readers is WAY UNIT. A simple service counts as started before it has read anything, so it is checked later.
run_step() {
  local reader
  systemctl daemon-reload
  for reader in "${readers[@]}"; do renew_reader "${reader% *}" "${reader#* }"; done
  sleep "$POLL"
  for reader in "${readers[@]}"; do
    systemctl is-active --quiet "${reader#* }" || fail "${reader#* } does not run with the new files"
  done
}

undo_step() {
  local reader rc=0
  for reader in "${readers[@]}"; do renew_reader "${reader% *}" "${reader#* }" || systemctl restart "${reader#* }" || rc=1; done
  return $rc
}
