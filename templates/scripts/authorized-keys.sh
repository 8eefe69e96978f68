# shellcheck shell=bash
# For the steps that read or change the users' SSH keys.

# key_files USER: prints the files in which cloud-init and Ignition put SSH keys.
key_files() {
  local home
  home=$(getent passwd "$1" | cut -d: -f6)
  printf '%s\n' "$home/.ssh/authorized_keys"{,.d/*ignition}
}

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
