# shellcheck shell=bash
find_time_service
step "setting the clock once more" \
  "see timedatectl and systemctl status $TIME_SERVICE: the machine must reach a time server, or have the right time in its hardware clock"

# This runs again after the packages, because the time service may be one of them. The next steps make certificates
# with this clock.
done_already() { has_servers && clock_done; }

run_step() {
  give_servers
  set_clock
}
