# shellcheck shell=bash
# Creates the spec's users. An existing user keeps their password, shell, groups and SSH keys.

home_of() { getent passwd "$1" | cut -d: -f6; }
keys_file() { echo "$(home_of "$1")/.ssh/authorized_keys"; }
is_member() { [[ " $(id -nG "$1") " == *" $2 "* ]]; }
password_of() { getent shadow "$1" | cut -d: -f2; }

# has_ledger_password USER: checks that the user still has a password from an earlier run of this script.
has_ledger_password() { in_ledger "$(password_entry "$1" "$(password_of "$1")")"; }

may_set_password() { has_ledger_password "$1" || [[ $(password_of "$1") =~ ^[!*]+$ ]]; }

# set_password USER HASH: echo is built into bash, so the hash is on no command line.
set_password() {
  echo "$1:$2" | chpasswd -e
  [[ $(getent shadow "$1") == "$1:$2:"* ]] || { echo "chpasswd has not changed the password of $1" && return 1; }
}

# add_account INDEX: after a power cut in useradd, the user may exist without a home directory.
add_account() {
  local name=${USER_NAMES[$1]} group flags=()
  if [[ ${USER_OWN_GROUPS[$1]} == false ]] || getent group "$name" >/dev/null; then flags=(--no-user-group); fi
  getent passwd "$name" >/dev/null || useradd --create-home --shell "${USER_SHELLS[$1]}" --password '*' "${flags[@]}" "$name"
  [[ -d $(home_of "$name") ]] || install -d -m 700 -o "$name" -g "$(id -g "$name")" "$(home_of "$name")"
  for group in ${USER_GROUPS[$1]}; do
    if is_member "$name" "$group"; then continue; fi
    add_to_ledger "group $name $group"
    join_group "$name" "$group"
  done
  if [[ ${USER_PASSWORDS[$1]} ]] && may_set_password "$name"; then
    add_to_ledger "$(password_entry "$name" "${USER_PASSWORDS[$1]}")"
    set_password "$name" "${USER_PASSWORDS[$1]}"
  fi
}

# add_keys INDEX: a key that the owner has authorized stays the owner's, and keeps its options. Without options it gets the
# spec's line, so that gen apply finds no drift in its comment.
add_keys() {
  local name=${USER_NAMES[$1]} file line key present
  file=$(keys_file "$name")
  while IFS= read -r line; do
    key=$(key_in "$line")
    if [[ ! $key ]]; then continue; fi
    present=$(grep -sv '^\s*#' "$file" | grep -F "$key") || present=""
    if [[ ! $present ]]; then
      add_to_ledger "key $name $key"
    elif ! in_ledger "key $name $key" && [[ ${present%%"$key"*} != "${line%%"$key"*}" ]]; then
      continue
    fi
    if [[ $present != "$line" ]]; then edit_keys "$name" "$file" <(echo "$key") <(echo "$line") </dev/null; fi
  done <<<"${USER_KEYS[$1]}"
}
