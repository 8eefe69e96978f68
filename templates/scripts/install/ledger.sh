# shellcheck shell=bash
# The ledger lists what this script has given the machine, so that a corrected script can undo what has left the spec.
# An entry is written before its change is made. The entries are "file PATH", "key USER KEY", "group USER GROUP" and
# "password USER".

ledger() { if [[ -e $INSTALL/ledger ]]; then cat "$INSTALL/ledger"; fi; }

in_ledger() { grep -qsxF -- "$1" "$INSTALL/ledger"; }

add_to_ledger() {
  local entries
  entries=$({ ledger && printf '%s\n' "$@"; } | sort -u)
  atomic_write "$INSTALL/ledger" 600 <<<"$entries"
}

# key_in LINE: prints the encoded public key in a line of authorized_keys, without options and comment.
key_in() { tr ' ' '\n' <<<"$1" | sed -nE '/^AAAA.{37}/{p;q}'; }

wanted_entries() {
  local i line group
  printf 'file %s\n' /etc/hostname /etc/fstab "${FILE_PATHS[@]}" "${LINK_PATHS[@]}" "${SAVED_PATHS[@]}"
  for i in "${!USER_NAMES[@]}"; do
    while IFS= read -r line; do echo "key ${USER_NAMES[i]} $(key_in "$line")"; done <<<"${USER_KEYS[i]}"
    for group in ${USER_GROUPS[i]}; do echo "group ${USER_NAMES[i]} $group"; done
    if [[ ${USER_PASSWORDS[i]} ]]; then echo "password ${USER_NAMES[i]}"; fi
  done
}

obsolete_entries() { ledger | { grep -vxFf <(wanted_entries) || (($? == 1)); }; }

# save_originals PATH...: saves what the machine has at each path that is new to the ledger, where gen apply finds it.
save_originals() {
  local path entries=()
  install -d -m 700 "$ORIGINALS"
  for path; do
    if in_ledger "file $path"; then continue; fi
    rm -f "$ORIGINALS"/{files,absent}"$path"
    mkdir -p "$ORIGINALS"/{files,absent}"${path%/*}"
    if is_file_or_link "$path"; then cp -Pp "$path" "$ORIGINALS/files$path"; else : >"$ORIGINALS/absent$path"; fi
    entries+=("file $path")
  done
  sync
  if ((${#entries[@]})); then add_to_ledger "${entries[@]}"; fi
}

restore_original() {
  local unit=${1#/etc/systemd/system/}
  if [[ $unit != */* && -f $1 && -e $ORIGINALS/absent$1 ]]; then
    systemctl disable "$unit"
    if systemctl is-active --quiet "$unit"; then systemctl stop "$unit"; fi
  fi
  rm -f "$1.muster-new"
  if is_file_or_link "$ORIGINALS/files$1"; then
    cp -Pp "$ORIGINALS/files$1" "$1.muster-new"
    sync
    mv -fT "$1.muster-new" "$1"
    relabel "$1"
  elif [[ -e $ORIGINALS/absent$1 ]] && is_file_or_link "$1"; then
    rm "$1"
  fi
  sync
  rm -f "$ORIGINALS"/{files,absent}"$1"
}

undo_obsolete() {
  local entries kind rest user value
  entries=$(obsolete_entries)
  if [[ ! $entries ]]; then return; fi
  while read -r kind rest; do
    read -r user value <<<"$rest"
    if [[ $kind != file ]] && ! getent passwd "$user" >/dev/null; then continue; fi
    case $kind in
    file) restore_original "$rest" ;;
    key) edit_keys "$user" "$(keys_file "$user")" <(echo "$value") /dev/null ;;
    group) if is_member "$user" "$value"; then gpasswd -d "$user" "$value"; fi ;;
    password) set_password "$user" '*' ;;
    esac </dev/null
  done <<<"$entries"
  sync
  entries=$(ledger | grep -xFf <(wanted_entries))
  atomic_write "$INSTALL/ledger" 600 <<<"$entries"
}
