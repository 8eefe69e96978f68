# shellcheck shell=bash
find_time_service
step "setting the clock" \
  "see timedatectl and systemctl status $TIME_SERVICE: the machine must reach a time server, or have the right time in its hardware clock"

# The clock is set before the packages are installed, because it decides whether the certificates of package sources
# are valid. If the time service or the time zones come with the packages, the step clock sets it later.
done_already() { ! unit_exists "$TIME_SERVICE" || [[ ! -e /usr/share/zoneinfo/$TIMEZONE ]] || { has_servers && clock_done; }; }

run_step() {
  give_servers
  set_clock
}
