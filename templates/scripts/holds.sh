# shellcheck shell=bash
# For the steps holds-NAME, which keep system updates away from PACKAGES_PINNED. Each defines three functions: pinned_names
# prints the installed packages to hold, held_names prints all that are held, and set_holds holds $wanted and releases
# $released.

# own_holds: prints the names that Muster has held. Holds that others have set stay.
own_holds() { grep -s . "$STATE/holds" || :; }

# lacking LINES OTHERS: prints the lines that the others lack.
lacking() { grep . <<<"$1" | grep -vxFf <(echo "$2") || :; }

holds_current() {
  local wanted
  wanted=$(pinned_names | sort -u)
  [[ $(own_holds) == "$wanted" && ! $(lacking "$wanted" "$(held_names)") ]]
}

# renew_holds: a name is noted before it is held, so that no power cut leaves a hold that nothing releases.
renew_holds() {
  local wanted released
  wanted=$(pinned_names | sort -u)
  released=$(lacking "$(own_holds)" "$wanted")
  atomic_write "$STATE/holds" <<<"$wanted"$'\n'"$released"
  set_holds
  sync -f /etc /var/lib 2>/dev/null || sync
  atomic_write "$STATE/holds" <<<"$wanted"
}
