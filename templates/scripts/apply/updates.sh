# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "installing the system's updates" "see the output above"
advises 'dpkg: error processing|scriptlet failed' \
  "mend the cause on the machine, or wait for an update that does, or name a version that works in packages.extra; then run -patch again"
# shellcheck disable=SC2034 # the runner reads it
tries=3

# note_interruption: what was unpacked before a power cut is set up only now, so this boot has not had it. reboot_due
# reads the time at which that installation began.
note_interruption() {
  if [[ -e $STATE/packages.started && ! -e $RUN/updates.began ]]; then touch -r "$STATE/packages.started" "$RUN/updates.began"; fi
}

run_step() {
  note_interruption
  "update_with_$manager"
}

# Updates cannot be undone, but no package stays half installed, unless its own script fails. That alone does not make
# the machine unhealthy.
undo_step() {
  if [[ ! -e $STATE/packages.started ]]; then return; fi
  note_interruption
  if [[ $manager == yum ]]; then keep_configuration; fi
  finish_packages &
  wait $! || echo "the installation of packages is still unfinished" >>"$APPLY/log"
}
