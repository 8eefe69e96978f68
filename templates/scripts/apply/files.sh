# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "writing files" "see the output above"

# as_seen INDEX: checks that nobody has changed a file since gen made its plan.
as_seen() {
  if [[ -L ${file_paths[$1]} && $(link_digest "${file_paths[$1]}") == "${file_seen[$1]}" ]]; then return; fi
  if [[ ${file_seen[$1]} ]]; then digest_is "${file_seen[$1]}" "${file_paths[$1]}"; else [[ ! -e ${file_paths[$1]} ]]; fi
}

# forget_original FILE
forget_original() {
  back_up "$ORIGINALS"/{files,absent,linked}"$1"
  rm -f "$ORIGINALS"/{files,absent,linked}"$1"
}

# save_original FILE: runs before the spec's file takes its place.
save_original() {
  install -d -m 0700 "$ORIGINALS"
  forget_original "$1"
  if is_file_or_link "$1"; then install_file "$1" "$ORIGINALS/files$1"; else atomic_write "$ORIGINALS/absent$1" </dev/null; fi
}

# bring_back FILE: gives a path what the system had there. If that is unknown, gen has asked before it names a user's file.
bring_back() {
  local original target
  find_original "$1"
  if [[ $original == /* ]]; then install_file "$original" "$1"; else remove "$1"; fi
  if [[ $original == "$1".* ]]; then
    back_up "$original"
    rm "$original"
  fi
  if [[ -L $1 && -f $ORIGINALS/linked$1 ]] && target=$(readlink -e "$1"); then
    back_up "$target"
    install_file "$ORIGINALS/linked$1" "$target"
  fi
  forget_original "$1"
}

# A file without a source has left the spec.
run_step() {
  local i file
  for i in "${!file_paths[@]}"; do
    file=${file_paths[i]}
    as_seen "$i" || fail "$file has changed since the plan was made, or is no plain file"
    if [[ $file == /etc/sudoers.d/* && ${file_sources[i]} && ${file_modes[i]} != link ]] && command -v visudo >/dev/null; then
      visudo -cf "$APPLY/${file_sources[i]}"
    fi
  done
  back_up "${file_paths[@]}" "${also_kept[@]}" "${stale_keys[@]}"
  rm -f "${stale_keys[@]}"
  for file in "${new_files[@]}"; do save_original "$file"; done
  for i in "${!file_paths[@]}"; do
    if [[ ${file_sources[i]} && ${file_modes[i]} == link ]]; then # the source has the link's target
      ln -sfT "$(<"$APPLY/${file_sources[i]}")" "$JOB/link"
      install_file "$JOB/link" "${file_paths[i]}"
    elif [[ ${file_sources[i]} ]]; then
      install_file "$APPLY/${file_sources[i]}" "${file_paths[i]}" "${file_modes[i]}" "${file_owners[i]}"
    else
      bring_back "${file_paths[i]}"
    fi
  done
  if [[ ${file_paths[*]} == */etc/systemd/* ]]; then systemctl daemon-reload; fi
}
