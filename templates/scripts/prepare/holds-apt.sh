# shellcheck shell=bash
step "holding packages" "see the output above, and apt-mark showhold"

pinned_names() {
  local written
  for written in "${PACKAGES_PINNED[@]}"; do
    dpkg-query -W -f '${db:Status-Status} ${binary:Package}\n' "${written%%=*}" 2>/dev/null | sed -n 's/^installed //p' || :
  done
}

held_names() { dpkg-query -W -f '${db:Status-Want} ${binary:Package}\n' | sed -n 's/^hold //p'; }

# shellcheck disable=SC2086,SC2154 # lists of names, from renew_holds
set_holds() {
  local gone
  gone=$(lacking "$released" "$(lacking "$released" "$(held_names)")") # apt-mark fails for a name that it does not know
  gone=$(lacking "$gone" "$(printf '%s\n' "${PACKAGES_HOLD[@]}")")
  if [[ $gone ]]; then unlocked apt-mark unhold $gone; fi
  if [[ $wanted ]]; then unlocked apt-mark hold $wanted; fi
}

done_already() { holds_current; }

run_step() { renew_holds; }
