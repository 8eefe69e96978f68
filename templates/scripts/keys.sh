# shellcheck shell=bash
# For the steps that install packages, and for gen apply: the keys of package sources.
#
# A publisher extends a key by signing it anew, and its fingerprint stays. The Open Build Service, which has Kubernetes
# and CRI-O, then drops the old signature, and updates only the repositories that are published again. gpgv needs the
# newest signature, and sqv one that is older than the package lists. So a key's file has all copies, merged.

# The end of a key that does not expire, in seconds since 1970.
NEVER=99999999999
# Flags of curl for a copy that the machine may do without.
BRIEFLY=(--retry 0 --connect-timeout 10 --max-time 30)

# has_key INDEX: checks that the key's file exists. That is enough, because accept_keys writes only complete and checked
# files. But a baked image may be older than the spec, so it has a record of each file's fingerprint.
has_key() { [[ -s ${KEY_FILES[$1]} ]] && ! grep -qsv "${KEY_FINGERPRINTS[$1]}" "$STATE/keys/${KEY_FILES[$1]##*/}"; }

keys_in_place() {
  local i
  for i in "${!KEY_FILES[@]}"; do has_key "$i" || return; done
}

# with_keyring COMMAND...: runs the command with an empty keyring, on which ring works.
with_keyring() (
  make_keyring
  "$@"
)
make_keyring() {
  keyring=$(mktemp -d /run/muster-keys.XXXXXX) || exit
  trap 'rm -rf "$keyring"' EXIT
}
ring() { gpg --homedir "$keyring" --batch --no-tty --quiet --with-colons --fixed-list-mode "$@"; }

# ring_fingerprints [FINGERPRINT]: prints those of the primary keys, or of the ones that gpg takes for a fingerprint.
ring_fingerprints() { ring --fingerprint "$@" 2>/dev/null | sed -n '/^pub:/{n;p}' | cut -d: -f10; }

# take_copy INDEX: imports standard input, and checks that it had the key. gpg also fails if another key in it is wrong.
take_copy() { [[ $(ring --status-fd 1 --import) =~ IMPORT_OK\ [0-9]+\ ${KEY_FINGERPRINTS[$1]} ]]; }

# ring_end INDEX: prints when the key in the keyring expires.
ring_end() {
  local end
  end=$(ring --list-keys "${KEY_FINGERPRINTS[$1]}" 2>/dev/null | grep ^pub: | cut -d: -f7) || :
  echo "${end:-$NEVER}"
}

# key_end INDEX: prints when the key in the machine's file expires.
key_end() { with_keyring file_end "$1"; }
file_end() {
  take_copy "$1" 2>/dev/null <"${KEY_FILES[$1]}" || :
  ring_end "$1"
}

# expiring_keys: prints index and end of each key that has expired, or does so within 30 days.
expiring_keys() {
  local i end
  for i in "${!KEY_FILES[@]}"; do
    end=$(key_end "$i")
    if ((end < $(date +%s) + 30 * 86400)); then echo "$i $end"; fi
  done
}

# keys_fresh: a baked image may have a key that has expired since. Its machines ask once in a boot for a newer copy.
keys_fresh() { [[ -e $RUN/keys.asked || ! $(expiring_keys) ]]; }

# fetch_copy INDEX URL [FLAG...]: fails with curl's exit code, or with 1 if the download lacks the key.
fetch_copy() { get "$keyring/fetched" "${@:2}" && take_copy "$1" <"$keyring/fetched"; }

# fetch_minors INDEX: if the path of the key's URL has a minor version, fetches the copies of the cluster's own and of
# later ones. It ends when two in a row are missing after both versions, or after ten years of them.
fetch_minors() {
  local before named after own minor missing=0
  [[ ${KEY_URLS[$1]} =~ ^([^/]*//[^?#]*/v1\.)([1-9][0-9]{0,2})(/.*)$ ]] || return 0
  before=${BASH_REMATCH[1]} named=${BASH_REMATCH[2]} after=${BASH_REMATCH[3]}
  IFS=. read -r _ own _ <<<"$KUBERNETES_VERSION"
  for ((minor = own; minor <= own + 30 && missing < 2; minor++)); do
    if ((minor == named)); then continue; fi
    if fetch_copy "$1" "$before$minor$after" "${BRIEFLY[@]}" 2>/dev/null; then
      missing=0
    elif ((minor > own && minor > named)); then
      missing=$((missing + 1))
    fi
  done
}

# fetch_copies INDEX [FLAG...]: fetches the key from its URL, and then from those of other minor versions, unless the
# server does not answer. The result is that of the first download.
fetch_copies() {
  local rc=0
  fetch_copy "$1" "${KEY_URLS[$1]}" "${@:2}" || rc=$?
  case $rc in
  0) ;;
  1) echo "the key for ${KEY_FILES[$1]} does not have the fingerprint ${KEY_FINGERPRINTS[$1]}: the source changed, or the profile is old" ;;
  *) echo "the key for ${KEY_FILES[$1]} cannot be downloaded from its URL" ;;
  esac
  case $rc in 0 | 1 | 22 | 37) fetch_minors "$1" ;; esac # the last two are an error of HTTP, and a missing file
  return $rc
}

# rpm_key INDEX: prints the name of the package in which rpm has its own copy of the key.
rpm_key() {
  local fingerprint=${KEY_FINGERPRINTS[$1],,}
  echo "gpg-pubkey-${fingerprint: -8}"
}
rpm_copy() { rpm -q --qf '%{DESCRIPTION}\n' "$(rpm_key "$1")"; }

# gather_copies INDEX: adds rpm's copy to the keyring, and the downloads of all entries with the key's fingerprint. It
# fails unless the fingerprint then means this key alone: gpg would also export a stranger's that has it as a subkey.
gather_copies() {
  local i flags=() rc=1
  if has_key "$1"; then
    flags=("${BRIEFLY[@]}")
    if [[ ${KEY_FILES[$1]} == /etc/pki/* ]]; then rpm_copy "$1" | take_copy "$1" 2>/dev/null || :; fi
  fi
  for i in "${!KEY_FILES[@]}"; do
    if [[ ${KEY_FINGERPRINTS[i]} == "${KEY_FINGERPRINTS[$1]}" ]]; then fetch_copies "$i" "${flags[@]}" || rc=$?; fi
  done
  case $(ring_fingerprints "${KEY_FINGERPRINTS[$1]}") in
  "${KEY_FINGERPRINTS[$1]}") ;;
  '') return $rc ;;
  *) echo "a download for ${KEY_FILES[$1]} has another key with ${KEY_FINGERPRINTS[$1]} as its subkey" && return 1 ;;
  esac
}

# accept_key INDEX: of the downloads it takes only the key with the known fingerprint. Other keys that somebody has put
# into the file stay, and a file with only such keys is not touched.
accept_key() {
  local file=${KEY_FILES[$1]} before='' wanted=("${KEY_FINGERPRINTS[$1]}") flags=()
  if has_key "$1"; then
    take_copy "$1" <"$file" 2>/dev/null || return 0
    mapfile -t wanted < <(ring_fingerprints)
    before=$(ring --export "${wanted[@]}" | sha256sum)
  fi
  gather_copies "$1"
  if [[ $(ring --export "${wanted[@]}" | sha256sum) == "$before" ]]; then return; fi
  if [[ $file != *.gpg ]]; then flags=(--armor); fi
  mkdir -p "${file%/*}"
  ring "${flags[@]}" --export "${wanted[@]}" >"$file.muster-new"
  chmod 644 "$file.muster-new"
  rename_synced "$file.muster-new" "$file"
  rm -f "$STATE/keys/${file##*/}"
}

# accept_keys: downloads the keys, and merges them with the machine's copies. An expired key is no failure here, because
# older versions of rpm ignore the date, and Sequoia accepts what was signed before it.
accept_keys() {
  local i
  for i in "${!KEY_FILES[@]}"; do with_keyring accept_key "$i"; done
  : >"$RUN/keys.asked"
}

# offered_end INDEX: prints when the key would expire after accept_keys.
offered_end() {
  take_copy "$1" <"${KEY_FILES[$1]}" && gather_copies "$1" >&2
  ring_end "$1"
}

# key_offers: prints index, end and offered end of each expiring key, and the time. It changes nothing.
key_offers() {
  local i end
  while read -r i end; do
    echo "$i $end $(with_keyring offered_end "$i" </dev/null) $(date +%s)"
  done < <(expiring_keys)
}

# name_refused_keys OUTPUT: fails if the output of the package manager refuses keys by date, and says what to do.
# apt 2 uses the words of gpgv, apt 3 and later versions of rpm those of Sequoia, over several lines.
name_refused_keys() {
  local i said key entry end rc=0
  for i in "${!KEY_FILES[@]}"; do
    said=$(grep -s -A3 "${KEY_FINGERPRINTS[i]: -16}" "$1") || continue
    key="the package key ${KEY_FINGERPRINTS[i]} in ${KEY_FILES[i]}"
    entry="in packages.repositories, add {url: URL, fingerprint: ${KEY_FINGERPRINTS[i]}} to the source's gpgKeys"
    end=$(key_end "$i")
    if [[ $said =~ EXPKEYSIG|Expired\ on ]] && ((end <= $(date +%s))); then
      echo "$key expired on $(date -ud "@$end" +%F), and no valid copy was found: $entry, with the URL of an extended copy"
      rc=1
    elif [[ $said == *"No binding signature"* ]]; then
      echo "$key was extended after its source was signed, and no valid copy was found: $entry, with the URL of the older copy"
      rc=1
    fi
  done
  return $rc
}
