# shellcheck shell=bash
# For the steps that install packages: the keys of package sources.

# has_key INDEX: checks that the key's file exists. That is enough, because accept_keys writes only complete and checked
# files. But a baked image may be older than the spec, so it has a record of each file's fingerprint.
has_key() { [[ -s ${KEY_FILES[$1]} ]] && ! grep -qsv "${KEY_FINGERPRINTS[$1]}" "$STATE/keys/${KEY_FILES[$1]##*/}"; }

keys_in_place() {
  local i
  for i in "${!KEY_FILES[@]}"; do has_key "$i" || return; done
}

# accept_keys: downloads the keys. From each download it takes only the key with the known fingerprint.
accept_keys() {
  local i home gpg
  for i in "${!KEY_FILES[@]}"; do
    if has_key "$i"; then continue; fi
    home=$(mktemp -d -p "$RUN")
    gpg=(gpg --homedir "$home" --batch --no-tty --quiet)
    get "$home/fetched" "${KEY_URLS[i]}"
    "${gpg[@]}" --import "$home/fetched" || : # gpg also fails if another key in the file is wrong
    if ! "${gpg[@]}" --with-colons --fingerprint --list-keys | grep -A1 '^pub:' | grep "^fpr:.*:${KEY_FINGERPRINTS[i]}:" >/dev/null; then
      echo "the key for ${KEY_FILES[i]} does not have the fingerprint ${KEY_FINGERPRINTS[i]}:" \
        "the source changed, or the profile is old"
      return 1
    fi
    mkdir -p "${KEY_FILES[i]%/*}"
    if [[ ${KEY_FILES[i]} != *.gpg ]]; then gpg+=(--armor); fi
    "${gpg[@]}" --export "${KEY_FINGERPRINTS[i]}" >"${KEY_FILES[i]}.muster-new"
    chmod 644 "${KEY_FILES[i]}.muster-new"
    put "${KEY_FILES[i]}.muster-new" "${KEY_FILES[i]}"
    rm -rf "$home" "$STATE/keys/${KEY_FILES[i]##*/}"
  done
}

# drop_expired_keys OUTPUT: fails if the output of the package manager says that keys have expired, and deletes them. The next
# try downloads such a key again, which may then have a later date and the same fingerprint. apt 2 names it in the words of
# gpg, apt 3 and later versions of rpm in those of Sequoia, over several lines.
drop_expired_keys() {
  local i rc=0
  for i in "${!KEY_FILES[@]}"; do
    if grep -A3 "${KEY_FINGERPRINTS[i]: -16}" "$1" | grep -E 'EXPKEYSIG|Expired on' >/dev/null; then
      rm -f "${KEY_FILES[i]}"
      echo "the key for ${KEY_FILES[i]} has expired: see packages.repositories"
      rc=1
    fi
  done
  return $rc
}
