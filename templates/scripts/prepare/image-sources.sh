# shellcheck shell=bash
step "switching off the package sources of the image" "their files must be writable: ${SOURCES_OFF[*]}"

# The spec has a mirror of the system. SOURCES_OFF are the patterns of files with package sources, and SOURCES_KEPT
# those of the boot config. Each other file is copied to $STATE, and replaced by a comment: an upgrade of its package
# would bring back a missing one. The file keeps its mode, with which gen apply restores it.

done_already() { recorded image-sources.off; }

run_step() {
  local pattern file copy
  for pattern in "${SOURCES_OFF[@]}"; do
    for file in $pattern; do
      if [[ ! -s $file || " ${SOURCES_KEPT[*]} " == *" $file "* ]]; then continue; fi
      copy=$STATE/image-sources/${file##*/}
      if [[ -L $file ]]; then
        mkdir -p "${copy%/*}"
        ln -sfT "$(readlink "$file")" "$copy"
        sync "${copy%/*}"
      elif [[ ! -e $copy && ! -L $copy ]]; then
        install -D -m 600 "$file" "$copy.new" # atomic_write would take a read that fails for the end of the file
        rename_synced "$copy.new" "$copy"
      fi
      atomic_write "$file" "$(stat -Lc %a "$file")" \
        <<<"# Muster has switched these sources off, because the spec has a mirror. They are kept in $copy."
    done
  done
  commit image-sources.off
}
