# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "changing keys, passwords and groups" "see the output above"

# This step is the last one, and is not undone: a revoked key must not come back.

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
