# shellcheck shell=bash
step "restarting the services that read the spec's files" "see the output above"

done_already() { recorded readers; }

# The image's services start before cloud-init writes files. The spec's own units have started after that.
run_step() {
  renew_readers '/etc/systemd/system/*' "${LATE_FILES[@]}"
  commit readers
}
