# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "fetching extended package keys" "this machine must reach the URLs of its package keys, as the one did that the plan has asked"
# shellcheck disable=SC2034 # the runner reads it
tries=3

# key_ends has the date that the plan has found for each key.
run_step() {
  local i
  back_up "${KEY_FILES[@]}"
  if [[ $manager == yum ]]; then accept_yum_keys; else accept_keys; fi
  for i in "${!key_ends[@]}"; do
    (($(key_end "$i") >= key_ends[i])) || fail "no extended copy of the package key in ${KEY_FILES[i]} was found"
  done
}
