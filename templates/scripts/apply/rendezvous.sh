# shellcheck shell=bash
# shellcheck disable=SC2154 # job.conf has the variables
step "restarting the rendezvous" "see journalctl -u muster-rendezvous"

serves() { curl -fsk -m 5 --noproxy '*' -o /dev/null "https://127.0.0.1:$rendezvous_port/healthz"; }

# A rendezvous that somebody has stopped stays off.
run_step() {
  rendezvous version
  if ! systemctl is-active --quiet muster-rendezvous.service; then return; fi
  commit apply/job/rendezvous.ran
  restart_service muster-rendezvous.service
  wait_for serves || fail "the rendezvous does not answer"
}

undo_step() { if recorded apply/job/rendezvous.ran; then restart_service muster-rendezvous.service; fi; }
