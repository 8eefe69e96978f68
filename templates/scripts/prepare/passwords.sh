# shellcheck shell=bash
step "unlocking passwords" "see passwd --status USER, for each user of the spec with a passwordHash"

# Before release 26.2, cloud-init always locks the password of a user with the same name as the image's own user.
# A password that drop_password has removed cannot be unlocked.
locked() { [[ $(passwd --status "$1" 2>/dev/null) == "$1 L"* && $(getent shadow "$1") != "$1:*:"* ]]; }

done_already() {
  local user
  for user in "${PASSWORD_USERS[@]}"; do ! locked "$user" || return; done
}

run_step() {
  local user
  for user in "${PASSWORD_USERS[@]}"; do
    if locked "$user"; then usermod --unlock "$user"; fi
  done
}
