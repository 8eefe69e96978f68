# shellcheck shell=bash
step "recording the files" "see the output above: $STATE must be writable"

# This step is the first one, because what packages and commands do to a file later counts as an edit.
done_already() { [[ -e $STATE/record || ! ${RECORD_FILES[*]} ]]; }

run_step() {
  local files
  files=$(describe "${RECORD_FILES[@]}")
  printf '%s\n' "$files" "${RECORD_FACTS[@]}" "$(base64 -w0 /etc/muster/node.conf) conf" | atomic_write "$STATE/record" 600
}
