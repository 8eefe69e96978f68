# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "writing files" "see the output above"

# as_seen INDEX: checks that nobody has changed a file since gen made its plan.
as_seen() {
  if [[ ${file_seen[$1]} ]]; then digest_is "${file_seen[$1]}" "${file_paths[$1]}"; else [[ ! -e ${file_paths[$1]} ]]; fi
}

# A file without a source is removed.
run_step() {
  local i file
  for i in "${!file_paths[@]}"; do
    file=${file_paths[i]}
    as_seen "$i" || fail "$file has changed since the plan was made, or is no plain file"
    if [[ $file == /etc/sudoers.d/* && ${file_sources[i]} ]] && command -v visudo >/dev/null; then
      visudo -cf "$APPLY/${file_sources[i]}"
    fi
  done
  keep "${file_paths[@]}" "${also_kept[@]}" "${stale_keys[@]}"
  rm -f "${stale_keys[@]}"
  for i in "${!file_paths[@]}"; do
    if [[ ${file_sources[i]} ]]; then
      place "$APPLY/${file_sources[i]}" "${file_paths[i]}" "${file_modes[i]}" "${file_owners[i]}"
    else
      remove "${file_paths[i]}"
    fi
  done
  if [[ ${file_paths[*]} == */etc/systemd/* ]]; then systemctl daemon-reload; fi
}
