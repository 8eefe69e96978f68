# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "installing CRI-O" "see the output above"
# shellcheck disable=SC2034 # the runner reads it
tries=3

# No source may have the old package any more, so an undo puts its files back. The package manager then believes that it
# has the new ones, and the next job has to install them once more.
run_step() {
  local binary
  binary=$(readlink -f "$(command -v crio)")
  keep_crio
  install_packages "${crio_packages[@]}"
  if cmp -s "$binary" "$JOB/kept$binary"; then (reinstall "${crio_packages[@]}"); fi
}

# The package may have stopped or restarted CRI-O before it failed.
undo_step() { if [[ ! -e $JOB/begun/apply_runtime ]]; then restart_service "$RUNTIME_SERVICE"; fi; }
