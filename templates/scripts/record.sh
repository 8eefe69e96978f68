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
