#!/bin/bash
# Fetches Muster's own files, for which the boot config has no room. Each line of the list has a SHA-256, a mode and a path.
# shellcheck source=/dev/null
. /etc/muster/node.conf || exit
list=$(</etc/muster/fetch.list) || exit
note=/var/lib/muster/fetched delay=${MUSTER_RETRY:-5}
export ${HTTP_PROXY:+"http_proxy=$HTTP_PROXY"} ${HTTPS_PROXY:+"https_proxy=$HTTPS_PROXY"} ${NO_PROXY:+"no_proxy=$NO_PROXY"} LC_ALL=C
origin=$(printf %s "$FILES_URL" | sed 's|//[^/]*@|//|')

# say: see other_consoles in lib.sh.
say() {
  echo "muster: fetch: $*"
  echo "muster: fetch: $*" >>/dev/console
  grep -o '[^ ]* ' /sys/class/tty/console/active | while read -r tty; do
    [[ -e /dev/$tty ]] && echo "muster: fetch: $*" | timeout 2 tee -a "/dev/$tty" >/dev/null
  done
  :
} 2>/dev/null

whole() { [[ -f $1 && $(sha256sum <"$1") == "$digest  -" ]]; }

# get: the URL may have a login, so it is on no command line.
get() {
  printf 'url = "%s"\n' "$FILES_URL/$digest" |
    curl -gfsSL -K - --connect-timeout 20 -m 120 --max-filesize 10000000 -H 'Cache-Control: no-cache' -o "$new"
}
advice="serve out/rendezvous/ at that URL"
[[ $FILES_URL ]] || . "${0%/*}/fetch-bundle.sh" || exit

# fetch: a file gets its name when it is whole and on the disk.
fetch() {
  mkdir -p "${file%/*}/" && get || return
  whole "$new" || { echo "wrong digest" && return 1; }
  chmod "$mode" "$new" && sync && mv -fT "$new" "$file"
}

# After the note the files belong to the machine, because the spec's commands may change them.
noted() { [[ -f $note && $(<"$note") == "$list" ]]; }

while :; do
  failed=
  while read -r digest mode file; do
    new=$file.muster-new
    if { noted && [[ -f $file ]]; } || whole "$file" || why=$(fetch 2>&1); then continue; fi
    rm -f "$new"
    say "FAILED: $file from $origin${FILES_URL:+/$digest}: $(tr -cd ' -~' <<<"$why")"
    failed=1
  done <<<"$list"
  [[ $failed ]] || break
  hash curl || advice="use an image with curl"
  say "  what to do: $advice; tried again in $delay s"
  sleep "$delay"
  ((delay = delay<30 ? delay*2 : 60))
done
noted && exit
sync && mkdir -p "${note%/*}" && echo "$list" >"$note" && sync && say "done"
