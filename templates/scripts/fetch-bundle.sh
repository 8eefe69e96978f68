# shellcheck shell=bash disable=SC2034,SC2154
# Replaces get of fetch-scripts.sh, and shares its variables, if the spec names no folder to fetch from. The files are
# then cut from the bundle at the end of the rendezvous binary. The index begins with the bundle's SHA-256 and size. Each
# further line has a file's SHA-256, and its pieces as OFFSET+LENGTH.
# Every byte of code takes room in user-data. get runs in a subshell, so no variable is declared local.
index=/etc/muster/fetch.index bundle=/run/muster-bundle
read -r wanted size <"$index" || exit
exec 3>&1

has_bundle() { digest=$wanted whole "$bundle"; }

# from_binary: curl's configuration takes backslashes and quotes as C does. -Y and -y end a stalled download.
from_binary() (
  set -o pipefail
  printf '%s\n' "$RENDEZVOUS_URL" | sed 's/["\]/\\&/g; s/.*/url = "&"/' |
    curl -gfsSL -K - --connect-timeout 20 -Y 1000 -y 60 | tail -c "$size" >"$bundle" || exit
  has_bundle || { echo "this is not the rendezvous binary of the gen that made this boot config" && exit 1; }
)

# from_rendezvous: asks all control planes, because their versions may differ. While none can be reached (7, 28) it waits,
# because they are probably still being set up.
from_rendezvous() {
  while :; do
    for server in "${RENDEZVOUS[@]}"; do
      why=$(curl -gfsS --noproxy '*' -K /etc/muster/rendezvous/grant --cacert /etc/muster/rendezvous/ca.crt "${CURL_ARGS[@]}" \
        --connect-timeout 3 -m 60 -o "$bundle" "https://$server/v1/scripts/$wanted" 2>&1)
      case $? in 7 | 28) continue ;; esac
      has_bundle && return
      answers+="$server: ${why:-wrong digest}. "
    done
    [[ $answers ]] && echo "$answers" && return 1
    ((waits++ % 30)) || say "waiting for the rendezvous at ${RENDEZVOUS[*]}: $why" >&3
    sleep "${MUSTER_POLL:-2}"
  done
}

if [[ $RENDEZVOUS_URL ]]; then
  from=from_binary
  origin=$(printf %s "${RENDEZVOUS_URL%%\?*}" | sed 's|//[^/]*@|//|')
  advice="serve the binary from out/rendezvous/ at that URL, and renew an expired signature"
else
  from=from_rendezvous
  origin="the rendezvous"
  advice="after a 404, update the rendezvous with the gen that made this boot config, or set rendezvous.filesURL"
  advice+="; otherwise check the clock, or use a new boot config after a rotation"
fi

get() {
  has_bundle || "$from" || return
  read -ra pieces < <(grep "^$digest " "$index")
  for piece in "${pieces[@]:1}"; do head -c "$((piece))" "$bundle" | tail -c "${piece#*+}"; done >"$new"
}
