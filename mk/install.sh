#!/usr/bin/env bash
# Copies gen and what mk/share.sh wrote below a prefix, or removes them. It keeps a list of its files there, and removes
# only these: gen is a name that other programs may have too.
#
#   mk/install.sh install /usr/local bin/gen build/package/install
#   mk/install.sh uninstall /usr/local
set -euo pipefail

usage='usage: install.sh install PREFIX GEN FOLDER | uninstall PREFIX'
prefix=${2?$usage}
list=share/doc/muster/installed-files

# Removes the files that stdin names below the prefix, and Muster's own folders if they are empty then.
remove() {
  while IFS= read -r file; do
    [ -z "$file" ] || rm -f -- "$prefix/$file"
  done
  find "$prefix/share/doc/muster" -type d -empty -delete
}

# Checks whether bin/gen is another program. The list does not tell: an older build wrote none, and the program may have
# been replaced since. Go writes the name of the main package into every binary.
is_another() { [ -e "$prefix/bin/gen" ] && ! grep -qF muster/cmd/gen "$prefix/bin/gen"; }

case $1 in
install)
  gen=${3:?$usage} folder=${4:?$usage}
  files=$({ echo bin/gen && echo "$list" && (cd "$folder" && find share ! -type d); } | LC_ALL=C sort)
  if is_another; then
    echo "install: $prefix/bin/gen is another program, so nothing was installed. Move it away, or name another PREFIX." >&2
    exit 1
  fi
  install -D -m 0755 "$gen" "$prefix/bin/gen"
  cp -r --no-preserve=ownership "$folder/share" "$prefix/"
  if [ -e "$prefix/$list" ]; then # what only an earlier version had
    LC_ALL=C comm -23 "$prefix/$list" - <<<"$files" | remove
  fi
  install -m 0644 <(echo "$files") "$prefix/$list"
  echo "installed $prefix/bin/gen, and below $prefix/share its man pages, its completions for bash, zsh and fish, and doc/muster"
  echo "$prefix/$list lists all files, and make uninstall with the same PREFIX removes them"
  ;;
uninstall)
  if [ ! -e "$prefix/$list" ]; then
    echo "uninstall: there is no $prefix/$list, so nothing was removed. Name the PREFIX of make install." >&2
    echo "An older build wrote no such list: run make install once more, and then make uninstall." >&2
    exit 1
  fi
  if is_another; then
    echo "uninstall: $prefix/bin/gen is another program now, so nothing was removed. Move it away for this command." >&2
    exit 1
  fi
  grep -vxF "$list" "$prefix/$list" | remove
  remove <<<"$list" # last, so that a run that fails can be repeated
  echo "removed $prefix/bin/gen, and its files below $prefix/share"
  ;;
*)
  echo "$usage" >&2
  exit 2
  ;;
esac
