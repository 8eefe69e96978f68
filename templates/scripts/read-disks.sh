# shellcheck shell=bash
# What gen apply and gen status read about a machine's data disks. Nothing here writes.

# volume_keys FILE...: prints the files that are keys of encrypted volumes, also if a link gives them another name.
volume_keys() {
  local file key keys
  mapfile -t keys < <(grep -sv '^[[:space:]]*#' /etc/crypttab | grep -o '/[^[:space:],:"]*')
  for key in "${keys[@]}" /etc/cryptsetup-keys.d/*; do
    for file; do
      if [[ $file -ef $key ]]; then echo "$file"; fi
    done
  done
}

# cryptsetup_users FILE...: prints the units, and those of the files, that may open an encrypted volume. A zero
# byte ends each.
cryptsetup_users() {
  local file
  while IFS= read -r file; do
    cat "$file"
    printf '\0'
  done < <(maybe find /etc/systemd/system "$@" -maxdepth 2 -type f -size -64k -exec grep -lI cryptsetup {} +)
}

# applied_mounts: prints the lines of system.mounts that the machine was given last. After -keep disks only the record
# has them.
applied_mounts() {
  local value lines=("${MOUNTS[@]}")
  if grep -qs ' format$' "$STATE/record"; then
    value=$(sed -n 's/ var:MOUNTS$//p' "$STATE/record")
    printf -v value %b "${value//%/\\x}"
    eval "lines=${value:-()}"
  fi
  printf '%s\n' "${lines[@]}"
}

# missing_mounts: prints the mount points of system.mounts at which nothing is mounted. The kernel's list comes first,
# because mountpoint hangs on a share whose server is down. That list has other names for paths with links.
missing_mounts() {
  local directory options mounted
  mounted=$(cut -d' ' -f5 /proc/self/mountinfo)
  while read -r _ directory _ options _; do
    if [[ ! $directory || ,$options, == *,noauto,* ]] || grep -qxF "$directory" <<<"$mounted"; then continue; fi
    directory=${directory//\\134/\\}
    timeout 5 mountpoint -q "$directory" || echo "$directory"
  done < <(applied_mounts)
}

read_mounts() { answer missing-mounts missing_mounts; }
