# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "adding users" "see the output above"

# A new user comes before the files that they own, and cannot log in before the step logins. No undo deletes a user.
run_step() {
  local user flags
  for user in "${new_users[@]}"; do
    if getent passwd "$user" >/dev/null; then continue; fi
    flags=()
    if getent group "$user" >/dev/null; then flags=(--no-user-group); fi
    useradd --create-home --shell /bin/bash --password '*' "${flags[@]}" "$user"
  done
}
