# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "changing keys, passwords and groups" "see the output above"

# This step is the last one, and is not undone: a revoked key must not come back.

# edit_keys USER FILE DROPPED ADDED: the user writes the file, because root would follow a link that they have put there.
# shellcheck disable=SC2016 # the inner shell expands them
edit_keys() {
  local text=""
  if [[ -e $2 ]]; then text=$(runuser -u "$1" -- cat "$2"); fi
  text=$(grep -vFf <(grep AAAA "$3") <<<"$text" || (($? == 1))) # an empty pattern would match every key
  printf %s "${text:+$text$'\n'}" | cat - "$4" | runuser -u "$1" -- sh -ec 'umask 077; mkdir -p "${1%/*}"; file=$(readlink -f "$1"); '\
'cat >"$file.muster-new"; sync "$file.muster-new"; mv -fT "$file.muster-new" "$file"' sh "$2"
  if command -v restorecon >/dev/null; then restorecon -R "${2%/*}" || :; fi
}

change_keys() {
  local file
  while read -r file; do
    if [[ -e $file || ($file == */authorized_keys && -s $JOB/keys/$1/added) ]]; then
      edit_keys "$1" "$file" "$JOB/keys/$1/dropped" "$JOB/keys/$1/added"
    fi
  done < <(key_files "$1")
}

# set_passwords: SELinux lets chpasswd read a pipe, but gives it /dev/null in place of a file of ours, and it succeeds.
set_passwords() {
  local line
  # shellcheck disable=SC2002
  cat "$JOB/passwords" | chpasswd -e
  while IFS= read -r line; do
    [[ $(getent shadow "${line%%:*}") == "$line:"* ]] || fail "chpasswd has not changed the password of ${line%%:*}"
  done <"$JOB/passwords"
}

# join_group USER GROUP: usermod sees only /etc/group, and some systems list their groups elsewhere.
join_group() {
  grep -q "^$2:" /etc/group || getent group "$2" >>/etc/group || groupadd "$2"
  usermod --append --groups "$2" "$1"
}

give_kubeconfigs() (
  borrow_step bootstrap_kubeconfig
  # shellcheck disable=SC2034 # the step reads it
  USERS=("$@")
  run_step
)

run_step() {
  local name
  for name in "${key_users[@]}"; do change_keys "$name"; done
  if [[ -s $JOB/passwords ]]; then set_passwords; fi
  for name in "${groups_joined[@]}"; do join_group "${name%:*}" "${name#*:}"; done
  for name in "${groups_left[@]}"; do
    if [[ ,$(getent group "${name#*:}" | cut -d: -f4), == *",${name%:*},"* ]]; then gpasswd -d "${name%:*}" "${name#*:}"; fi
  done
  give_kubeconfigs "${kubeconfig_users[@]}"
}
