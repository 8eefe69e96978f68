# shellcheck shell=bash
# Creates the spec's users. An existing user keeps their password, shell, groups and SSH keys.

home_of() { getent passwd "$1" | cut -d: -f6; }
keys_file() { echo "$(home_of "$1")/.ssh/authorized_keys"; }
is_member() { [[ " $(id -nG "$1") " == *" $2 "* ]]; }

# may_set_password USER: checks that the user has no password, or has it from an earlier run of this script.
may_set_password() { in_ledger "password $1" || [[ $(getent shadow "$1" | cut -d: -f2) =~ ^[!*]+$ ]]; }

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
    add_to_ledger "password $name"
    set_password "$name" "${USER_PASSWORDS[$1]}"
  fi
}

# add_keys INDEX: a key that the owner has authorized keeps its line, with the owner's options.
add_keys() {
  local name=${USER_NAMES[$1]} file line key
  file=$(keys_file "$name")
  while IFS= read -r line; do
    key=$(key_in "$line")
    if [[ ! $key ]]; then continue; fi
    if ! in_ledger "key $name $key" && [[ $(grep -sv '^\s*#' "$file") == *"$key"* ]]; then continue; fi
    add_to_ledger "key $name $key"
    edit_keys "$name" "$file" <(echo "$key") <(echo "$line") </dev/null
  done <<<"${USER_KEYS[$1]}"
}
