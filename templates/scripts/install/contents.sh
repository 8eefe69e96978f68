# shellcheck shell=bash
# Reads the files at the end of this script. No copy of a file is made, except at its own path.

# open_script: keeps this script open, because an earlier run whose connection was lost may still delete it.
open_script() {
  SELF=$(readlink -f "$0")
  exec 8<"$SELF"
  SOURCE=/proc/$$/fd/8
}

# delete_script: a corrected script may have been copied to the same path meanwhile.
delete_script() { if grep -qs "^CHECKSUM=$CHECKSUM " "$SELF"; then rm -f "$SELF"; fi; }

# list_files: fills the arrays FILE_*, from the lines that begin with "#=".
list_files() {
  local mode owner encoding digest path
  FILE_MODES=() FILE_OWNERS=() FILE_ENCODINGS=() FILE_DIGESTS=() FILE_PATHS=()
  while read -r _ mode owner encoding digest path; do
    FILE_MODES+=("$mode")
    FILE_OWNERS+=("$owner")
    FILE_ENCODINGS+=("$encoding")
    FILE_DIGESTS+=("$digest")
    FILE_PATHS+=("$path")
  done < <(grep -a '^#= ' "$SOURCE")
}

# index_of PATH: prints the index of a file in FILE_PATHS.
index_of() {
  local i
  for i in "${!FILE_PATHS[@]}"; do
    if [[ ${FILE_PATHS[i]} == "$1" ]]; then echo "$i" && return; fi
  done
  return 1
}

stored_lines() {
  awk -v wanted="$(($1 + 1))" '/^#= / { if (++n > wanted) exit } n == wanted && /^#\|/ { print substr($0, 3) }' "$SOURCE"
}

# contents INDEX: prints the contents of a file.
contents() {
  case ${FILE_ENCODINGS[$1]} in
  text) stored_lines "$1" ;;
  base64) stored_lines "$1" | base64 -d ;;
  gzip) stored_lines "$1" | base64 -d | gzip -d ;;
  esac
}

# has_contents INDEX FILE: checks that a file on the machine has the contents of one in this script.
has_contents() { [[ -f $2 && $(sha256sum <"$2") == "${FILE_DIGESTS[$1]}  -" ]]; }

# is_among WORD WORDS...
is_among() {
  local word
  for word in "${@:2}"; do
    if [[ $word == "$1" ]]; then return 0; fi
  done
  return 1
}
