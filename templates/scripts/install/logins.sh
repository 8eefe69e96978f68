# shellcheck shell=bash
# Proves that the owner can still log in and become root with the spec's files for sshd and sudo.

LOGIN_PATHS=(/etc/ssh /etc/sudoers /etc/sudoers.d)

# obsolete_files: prints the paths that an earlier run has written, and that this run restores or removes.
obsolete_files() { obsolete_entries | sed -n 's/^file //p'; }

writes_below() { [[ $(printf '\n%s' "${FILE_PATHS[@]}" "$(obsolete_files)") == *$'\n'"$1"* ]]; }

# stage_login_files DIRECTORY: copies LOGIN_PATHS into the directory, undoes the obsolete files, and adds the spec's.
stage_login_files() {
  local i path
  mkdir "$1/etc" || return
  for path in "${LOGIN_PATHS[@]}"; do
    if [[ -e $path ]]; then cp -aH "$path" "$1$path" || return; fi
  done
  while IFS= read -r path; do
    [[ $path =~ ^/etc/(ssh/|sudoers$|sudoers\.d/) ]] || continue
    if is_file_or_link "$ORIGINALS/files$path"; then
      rm -f "$1$path" && cp -Pp "$ORIGINALS/files$path" "$1$path" || return
    elif [[ -e $ORIGINALS/absent$path ]]; then
      rm -f "$1$path" || return
    fi
  done < <(obsolete_files)
  for i in "${!FILE_PATHS[@]}"; do
    case ${FILE_PATHS[i]} in
    /etc/ssh/* | /etc/sudoers | /etc/sudoers.d/*) path=$1${FILE_PATHS[i]} ;;
    *) continue ;;
    esac
    mkdir -p "${path%/*}" && rm -f "$path" && contents "$i" >"$path" && chmod "${FILE_MODES[i]}" "$path" || return
  done
}

# with_new_login_files COMMAND...: runs a command in a mount namespace of its own, where the spec's files are in place.
with_new_login_files() {
  local stage rc=0
  # shellcheck disable=SC2016 # the inner shell expands them
  local enter='stage=$1 paths=$2; shift 2; mount --make-rprivate /; '\
'for path in $paths; do [ ! -e "$path" ] || mount --bind "$stage$path" "$path"; done; exec "$@"'
  stage=$(mktemp -d /run/muster-install.XXXXXX) || return
  stage_login_files "$stage" && unshare --mount sh -ec "$enter" sh "$stage" "${LOGIN_PATHS[*]}" "$@" </dev/null 8<&- || rc=$?
  rm -rf "$stage"
  return $rc
}

# sshd_settings: prints the settings with which sshd will start, or nothing on a machine without OpenSSH.
sshd_settings() {
  command -v sshd >/dev/null || return 0
  mkdir -p /run/sshd # Debian's sshd needs it, and has it only while its service runs
  if writes_below /etc/ssh/; then with_new_login_files "$(command -v sshd)" -T; else sshd -T; fi
}

check_sshd() {
  local problem
  if [[ ! $FIREWALL_MANAGER ]] && ! writes_below /etc/ssh/; then return; fi
  problem=$(sshd_settings 2>&1 >/dev/null) ||
    refuse "sshd would not start: ${problem//$'\r'/}. Correct that file, in the spec or on the machine"
}

# has_no_password USER: a user from a directory service has no entry in shadow, and may have a password.
has_no_password() { [[ $(password_of "$1") == [\!*]* ]]; }

# check_sudo_of USER: the last matching rule applies, so a rule of the spec can override the owner's NOPASSWD. The user
# gets no password from this run, so one from an earlier run will be removed.
check_sudo_of() {
  if [[ $1 != "$SUDO_USER" ]] || ! has_ledger_password "$1"; then
    has_no_password "$1" || return 0
    runuser -u "$1" -- sudo -kn true </dev/null &>/dev/null 8<&- || return 0
  fi
  with_new_login_files runuser -u "$1" -- sudo -kn true &>/dev/null ||
    refuse "$1 would have no password, and could no longer use sudo. Add NOPASSWD: to the spec's sudo rule, or give the user a passwordHash"
}

# check_sudo_file INDEX
check_sudo_file() {
  with_new_login_files visudo -cf "${FILE_PATHS[$1]}" >/dev/null ||
    refuse "this machine's sudo rejects ${FILE_PATHS[$1]}. Correct the rule in the spec"
}

check_sudo() {
  local i name gets_password=()
  if ! writes_below /etc/sudoers || ! command -v visudo >/dev/null; then return; fi
  with_new_login_files true || refuse "the spec's sudo rules cannot be tried, because this machine allows no mount namespace"
  for i in "${!FILE_PATHS[@]}"; do
    if [[ ${FILE_PATHS[i]} =~ ^/etc/sudoers(\.d/|$) && -d /etc/sudoers.d ]]; then check_sudo_file "$i"; fi
  done
  for i in "${!USER_NAMES[@]}"; do
    if [[ ${USER_PASSWORDS[i]} == \$* ]] && may_set_password "${USER_NAMES[i]}"; then gets_password+=("${USER_NAMES[i]}"); fi
  done
  for name in ${SUDO_USER:+"$SUDO_USER"} "${USER_NAMES[@]}"; do
    is_among "$name" "${gets_password[@]}" || check_sudo_of "$name"
  done
}
