# shellcheck shell=bash
# For the steps that download files with a known digest.

# digest_is DIGEST FILE: its length says whether it is a SHA-256 or a SHA-512. OpenSSL is five times as fast as Debian
# 12's coreutils, but not every image has it.
digest_is() {
  local sha=sha$((${#1} * 4))
  [[ -f $2 && $(openssl "$sha" -r <"$2" 2>/dev/null || "${sha}sum" <"$2") == "${1,,} "* ]]
}

# fetch URL DIGEST FILE [MODE]: downloads a file. An interrupted download continues where it stopped. The digest is in
# the name of the partial file, so that another download never continues it.
fetch() {
  local part=$3.$2.part rc=0
  mkdir -p "${3%/*}/"
  if ! digest_is "$2" "$part"; then
    get "$part" "$1" -C - || rc=$?
    case $rc in
    0) ;;
    22 | 33 | 36) # the server cannot continue a download
      rm -f "$part"
      get "$part" "$1"
      ;;
    *) return $rc ;;
    esac
  fi
  if ! digest_is "$2" "$part"; then
    rm -f "$part"
    echo "the file fetched for $3 does not have the digest $2: the source or the spec's digest is wrong"
    return 1
  fi
  chmod "${4:-644}" "$part"
  rename_synced "$part" "$3"
}
