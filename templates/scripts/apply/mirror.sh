# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "changing the mirror of the OS" \
  "this machine must reach all package sources of the spec: check that gen mirror -serve or your own mirror runs, with gen check -online"
advises 'was edited after' "merge the copy into the file, and delete the copy"
# shellcheck disable=SC2034 # the runner reads it
tries=3

COPIES=$STATE/image-sources

# disable_other_sources: runs the first boot's step once, so that a later change of the mirror leaves new sources alone.
disable_other_sources() (
  local pattern file
  borrow_step prepare_image-sources
  if done_already; then return; fi
  for pattern in "${SOURCES_OFF[@]}"; do
    for file in $pattern; do back_up "$file" "$COPIES/${file##*/}"; done
  done
  run_step
)

# check_sources: fails unless every enabled source works.
check_sources() (
  borrow_step "prepare_packages-$manager"
  back_up "${KEY_FILES[@]}"
  if [[ $manager == yum ]]; then
    accept_yum_keys
    yum clean expire-cache
    unlocked yum -y '--setopt=*.skip_if_unavailable=0' makecache
  else
    accept_keys
    apt_update -o APT::Update::Error-Mode=any
  fi
)

# restore_other_sources: a file that is gone stays so, because its package may have been removed.
restore_other_sources() {
  local kind file copy
  while read -r kind file; do
    copy=$COPIES/${file##*/}
    if [[ $kind == enabled ]]; then continue; fi
    [[ $kind == disabled ]] || fail "$file was edited after Muster had copied it to $copy"
    back_up "$file"
    if [[ -L $copy ]]; then install_file "$copy" "$file"; else install_file "$copy" "$file" "$(stat -c %a "$file")" root:root; fi
  done < <(source_states)
  back_up "$COPIES"/*
  rm -f "$COPIES"/* "$STATE/image-sources.off"
}

run_step() {
  back_up "$STATE/image-sources.off"
  if ((${#SOURCES_OFF[@]})); then
    disable_other_sources
    check_sources
  else
    restore_other_sources
  fi
}
