# shellcheck shell=bash
# For the record of what a machine was given, which gen apply compares with the machine and with the spec.

# describe FILE...: prints DIGEST:MODE:OWNER:GROUP and the path, for each file that exists.
describe() {
  local file files=() sums
  for file; do
    if [[ -f $file ]]; then files+=("$file"); fi
  done
  if ((${#files[@]} == 0)); then return; fi
  sums=$(sha256sum "${files[@]}") || return
  # A line of sha256sum begins with a backslash if the name has one.
  stat -Lc '%a:%U:%G %n' "${files[@]}" | paste -d: <(sed 's/^\\//; s/ .*//' <<<"$sums") -
}

# link_digest LINK: prints what the record has for a symbolic link in place of a file's digest.
link_digest() { readlink "$1" | sha256sum | cut -d' ' -f1; }

# describe_links FILE...: does for links what describe does for files. It also names folders, which no link replaces.
describe_links() {
  local file
  for file; do
    if [[ -L $file ]]; then
      echo "$(link_digest "$file"):link:root:root $file"
    elif [[ -d $file ]]; then
      echo "folder $file"
    fi
  done
}
