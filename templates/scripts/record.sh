# shellcheck shell=bash
# For the record of what a machine was given, which gen apply compares with the machine and with the spec.

# describe FILE...: prints DIGEST:MODE:OWNER:GROUP and the path, for each file that exists.
describe() {
  local file sum
  for file; do
    if [[ ! -f $file ]]; then continue; fi
    sum=$(sha256sum <"$file") && stat -Lc "${sum%% *}:%a:%U:%G %n" "$file" || return
  done
}
