# shellcheck shell=bash
# For the steps that set the clock or install its service. An image keeps the time service that it has, because that may
# know the time source of its cloud.

# find_time_service: if the image has one of TIME_OTHERS, TIME_KEPT becomes its package, and TIME_SERVICE and TIME_CONFIG
# those of that service. Each of TIME_OTHERS is a package and its unit. If the spec names time servers, the file that
# the service reads follows, and the file with the text for it.
# shellcheck disable=SC2034 # the steps and lib.sh read these variables
find_time_service() {
  local other package service config text
  for other in "${TIME_OTHERS[@]}"; do
    read -r package service config text <<<"$other"
    if [[ /etc/systemd/system/$service -ef /dev/null ]]; then continue; fi # masked; a chroot has no systemd to ask
    if [[ $(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null) == installed ]]; then
      TIME_KEPT=$package TIME_SERVICE=$service TIME_CONFIG=$config TIME_TEXT=$text
      return
    fi
  done
}

# has_servers: checks that the image's service has got the spec's time servers. Later edits of its file stay.
has_servers() { [[ ! $TIME_TEXT ]] || recorded time.servers "$(sha256sum <"$TIME_TEXT")"; }

# give_servers: the image's own file is kept under another name.
give_servers() {
  if has_servers; then return; fi
  if [[ -f $TIME_CONFIG && ! -e $TIME_CONFIG.muster-off ]]; then rename_synced "$TIME_CONFIG" "$TIME_CONFIG.muster-off"; fi
  atomic_write "$TIME_CONFIG" <"$TIME_TEXT"
  commit time.servers "$(sha256sum <"$TIME_TEXT")"
}
