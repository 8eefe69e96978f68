# shellcheck shell=bash
# shellcheck disable=SC2154 # gen sets manager, and missing-downloads.sh has the copies of sources and lists
# For the plan of gen apply -patch: lists the system's updates from a copy of the package lists, and changes nothing.
#
# It prints lines of these kinds, and "listed" last if it has come to its end:
#
#   update NAME VERSION   a package that is updated, or new
#   kept NAME             one whose update would remove another package, or needs a held one
#   failed TEXT           a source or the package manager has failed
#   release NAME          the sources have another release of the system
#   interrupted           an earlier installation has to be finished first
#   boot FREE NEEDED      the MiB that /boot has, and that another kernel takes

# list_updates: it needs a subshell.
list_updates() {
  set +e
  copy_sources_aside
  boot_room
  "list_with_$manager" && echo listed
}

list_with_apt() {
  local said config=$sources/apt.conf release
  if [[ $(dpkg --audit) || -e $MARK ]]; then echo interrupted && return; fi
  said=$(update_copy_of_lists 240)
  if [[ $said != *"Reading package lists"* ]]; then echo "failed apt-get update has not ended: ${said##*$'\n'}" && return 1; fi
  failed_sources <<<"$said"
  if ! release=$(other_release_apt -c "$config"); then echo "failed the package with os-release cannot be read" && return 1; fi
  if [[ $release ]]; then echo "release $release" && return; fi
  if ! said=$(apt-get -qsc "$config" "${APT_UPGRADE[@]}" 2>&1); then echo "failed ${said##*$'\n'}" && return 1; fi
  sed -nE 's/^Inst ([^ ]+) (\[[^]]*\] )?\(([^ ]+) .*/update \1 \3/p' <<<"$said"
  awk '/^[^ ]/ { kept = /kept back/; next } kept { for (i = 1; i <= NF; i++) print "kept " $i }' <<<"$said" |
    grep -vxFf <(apt-mark showhold | sed 's/^/kept /') || :
}

# failed_sources: reads the output of apt-get update, in which the line after "Err:" has the cause. apt may go on with
# another compression or mirror under the same number, so the last line with a number counts. The key of a source that
# this run adds is still missing.
failed_sources() {
  awk '/^(Get|Hit|Ign|Err):/ { number = substr($1, 5); delete failed[number] } '\
'/^Err:/ { sub(/^[^ ]* +/, ""); getline cause; sub(/^ */, "", cause); failed[number] = $0 ": " cause } '\
'/^E: .* changed its / { print "failed" substr($0, 3) } '\
'END { for (number in failed) print "failed " failed[number] }' | sort -u |
    if ((${#source_paths[@]})); then grep -vE 'NO_PUBKEY|Missing key|No such file' || :; else cat; fi
}

list_with_yum() {
  local found release aside
  if [[ -e $MARK ]]; then echo interrupted; fi
  cp -a /var/cache/{dnf,libdnf5}/. "$lists" 2>/dev/null
  aside=(--nogpgcheck '--setopt=*.skip_if_unavailable=0' "$(copied_repositories)" --setopt={cachedir,system_cachedir,logdir}"=$lists")
  found=$(yum_updates --refresh "${aside[@]}" 2>"$sources/errors") || yum_has_failed || return
  release=$(other_release_yum "$found")
  if [[ $release ]]; then echo "release $release" && return; fi
  yum_verdicts "$found" "${aside[@]}" 2>"$sources/errors" || yum_has_failed
}

yum_has_failed() { echo "failed $(tail -n 1 "$sources/errors")" && return 1; }

# boot_room: a kernel takes as much as the one that runs, and half as much again while its initramfs is written.
boot_room() {
  local size
  size=$(du -cm /boot/*"$(uname -r)"* 2>/dev/null | tail -n 1 | cut -f1)
  echo "boot $(df -m --output=avail /boot | tr -cd 0-9) $((size * 3 / 2))"
}
