# shellcheck shell=bash
# An outdated boot config may have SSH keys, passwords, groups and sudo rules that gen apply has removed since. The
# machine lists what it has, and the rendezvous compares that with the cluster's record. A line of the list is NAME
# VARIANT, as Access in internal/operate/apply/change defines them.

short_digest() { printf %s "$1" | sha256sum | cut -c1-8; }

# list_keys USER: prints the public key, the name and the variant of each SSH key.
list_keys() {
  local file words i options
  while read -r file; do
    [[ -f $file ]] || continue
    while read -ra words || [[ ${words[*]} ]]; do
      for ((i = 1; i < ${#words[@]}; i++)); do
        [[ ${words[0]} != \#* && ${words[i]} == AAAA* && ${#words[i]} -gt 40 ]] || continue
        options=${words[*]:0:i-1}
        echo "${words[i]} key:$1:$(short_digest "${words[i]}") ${options:-unrestricted}"
        break
      done
    done <"$file"
  done < <(key_files "$1")
}

list_accounts() {
  local user home hash group members
  while IFS=: read -r user _ _ _ _ home _; do
    if [[ -d $home/.ssh ]]; then list_keys "$user" | cut -d' ' -f2-; fi
  done < <(grep -hs '^[^#+-]' /etc/passwd /usr/share/baselayout/passwd || :) # only Flatcar has the second file
  while IFS=: read -r user hash _; do
    if [[ ${hash#!} == \$* ]]; then echo "password:$user $(short_digest "${hash#!}")"; fi
  done </etc/shadow
  while IFS=: read -r group _ _ members; do
    for user in ${members//,/ }; do echo "group:$user:$group unrestricted"; done
  done </etc/group
}

# list_access: without a record, as on EC2, it is unknown what the boot config has added, so all accounts are listed.
# A file of the spec is left out if the OS or cloud-init writes it too.
list_access() {
  local name variant file user
  while read -r name variant; do
    if [[ ! ${RECORD_FACTS[*]} || " ${RECORD_FACTS[*]} " == *" $name "* ]]; then echo "$name $variant"; fi
  done < <(list_accounts)
  for file in /etc/sudoers.d/muster-*; do
    user=${file#*/muster-}
    if [[ -f $file ]]; then echo "sudo:${user//:/.} $(sha256sum <"$file" | cut -c1-64)"; fi
  done
  for file in "${RECORD_FILES[@]}"; do
    case $file in
    /etc/sudoers.d/muster-* | */.ssh/authorized_keys) ;;
    /etc/sudoers.d/* | */authorized_keys*) if [[ -f $file && ! -e $STATE/originals/files$file ]]; then echo "$file unrestricted"; fi ;;
    esac
  done
  for user in "${KUBECONFIG_USERS[@]}"; do echo "kubeconfig:$user unrestricted"; done
}

# use_certificate: lets ask work on a control plane, which has no grant, and no list of servers in node.conf.
use_certificate() {
  local folder=/etc/muster/rendezvous port
  GRANT=$RUN/certificate.curl
  printf 'cert = %s\nkey = %s\n' "$folder/node.crt" "$folder/node.key" >"$GRANT"
  port=$(sed -n 's/^ *"port": \([0-9]*\).*/\1/p' "$folder/config.json")
  # shellcheck disable=SC2034 # ask reads it
  mapfile -t RENDEZVOUS < <(sed -n "s/^ *\"address\": \"\(.*\)\".*/\1:${port:-7443}/p" "$folder/config.json")
}

# find_removed_access: fills the array removed, or fails as ask does. It sends 50 lines at a time, because the size of
# a request is limited.
find_removed_access() {
  local lines i
  removed=()
  mapfile -t lines < <(list_access | sort -u)
  if [[ $ROLE != worker ]]; then use_certificate || return; fi
  for ((i = 0; i < ${#lines[@]}; i += 50)); do
    ask removed-access "$(printf '%s\n' "${lines[@]:i:50}")" "$RUN/removed-access" || return
    mapfile -t -O "${#removed[@]}" removed <"$RUN/removed-access"
  done
}

# is_owners ENTRY: checks whether the machine had an access before install.sh, whose ledger lists what it has added.
is_owners() { [[ -e $STATE/install/ledger ]] && ! grep -qxF "$1" "$STATE/install/ledger"; }

is_default_user() { [[ $1 == root ]] || grep -Eqrs "^ +name: [\"']?$1[\"']?\$" /etc/cloud/cloud.cfg{,.d}; }

# cloud_keys USER: prints the SSH keys that the platform gives a user. Afterburn writes a file of its own.
cloud_keys() {
  local file
  for file in "$(getent passwd "$1" | cut -d: -f6)"/.ssh/authorized_keys.d/*; do
    if [[ -f $file && $file != *ignition ]]; then cat "$file"; fi
  done
  if [[ -e /var/lib/cloud/instance ]] && is_default_user "$1"; then cloud-init query v1.public_ssh_keys; fi
}

# drop_from_record KEY TITLE: the next gen apply must not take the removal for drift. The added line changes the digest
# of the boot config, so that gen status reports it as outdated.
drop_from_record() {
  say "$LABEL: this boot config is outdated: removing $2, as gen apply has done in the cluster"
  if [[ ! -e $STATE/record ]]; then return; fi
  awk -v key="$1" '$2 != key && $2 != "outdated"; END { print "y outdated" }' "$STATE/record" >"$RUN/record"
  atomic_write "$STATE/record" 600 <"$RUN/record"
}

# drop_key USER NAME
drop_key() {
  local key file
  key=$(list_keys "$1" | awk -v name="$2" '$2 == name && !seen++ { print $1 }')
  if [[ ! $key || $(cloud_keys "$1") == *"$key"* ]] || is_owners "key $1 $key"; then return; fi
  drop_from_record "$2" "the SSH key ...${key: -8} of $1"
  while read -r file; do
    if [[ -f $file ]]; then edit_keys "$1" "$file" <(echo "$key") /dev/null </dev/null; fi
  done < <(key_files "$1")
}

drop_password() {
  if is_owners "password $1 $(getent shadow "$1" | cut -d: -f2 | sha256sum | cut -c1-16)"; then return; fi
  drop_from_record "password:$1" "a former password of $1"
  usermod -p '*' "$1"
}

# drop_group USER GROUP
drop_group() {
  if is_owners "group $1 $2" || { is_default_user "$1" && grep -Eqs "^ +groups:.*[[, ]$2[],]" /etc/cloud/cloud.cfg; }; then return; fi
  drop_from_record "group:$1:$2" "$1 from the group $2"
  gpasswd -d "$1" "$2"
}

# drop_file PATH TITLE
drop_file() {
  drop_from_record "$@"
  rm -f "$1"
}

# drop_access: the sync includes cloud-init's notes of what it has done, without which it would add the access again.
drop_access() {
  local line kind user item
  for line in "${removed[@]}"; do
    IFS=: read -r kind user item <<<"${line%% *}"
    case $kind in
    key) drop_key "$user" "${line%% *}" ;;
    password) drop_password "$user" ;;
    group) drop_group "$user" "$item" ;;
    sudo) drop_file "/etc/sudoers.d/muster-${user//./:}" "a former sudo rule of $user" ;;
    kubeconfig)
      drop_from_record "kubeconfig:$user" "the kubeconfig of $user"
      : >"$RUN/no-kubeconfig.$user"
      ;;
    /*) drop_file "${line%% *}" "the file ${line%% *}" ;;
    esac
  done
  if [[ ${removed[*]} ]]; then sync; fi
}

# drop_removed_access wait|once: with once, it gives up silently if there is no answer, because a later step asks again.
# It runs at each boot until cloud-init is disabled.
# shellcheck disable=SC2154 # ask sets code and message
drop_removed_access() (
  exec 7>"$RUN/access.lock"
  flock 7
  until find_removed_access; do
    if [[ $1 == once ]]; then return 0; fi
    case $code in
    000 | 40[89] | 5??)
      waiting "the list of removed access: $message"
      sleep "$POLL"
      ;;
    404)
      say "$LABEL: warning: the rendezvous is older than this boot config, so removed SSH keys are not detected: run gen apply"
      return 0
      ;;
    *) echo "the rendezvous refuses the list of removed access ($code): $message" && return 1 ;;
    esac
  done
  drop_access
)
