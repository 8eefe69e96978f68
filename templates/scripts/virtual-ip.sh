# shellcheck shell=bash
# keepalived and its unit run this script on control planes with kubernetes.virtualIP.
#
# virtual-ip.sh start ADDRESS FILE VIRTUAL_IP [EXTENSION BINARY]: writes the name of the network card with the
# machine's own address into a part of keepalived's configuration. keepalived cannot find the card by itself. It also
# gives up the virtual IP, which keepalived 1.3.5 leaves on the card if it was killed. With EXTENSION it first copies
# keepalived out of that image.
# virtual-ip.sh check PORT OTHER...: fails if this machine has to leave the virtual IP to another one: its own API server
# does not answer on the port, and that of another control plane does.

# answers SECONDS HOST:PORT: checks that an API server is ready. It may refuse to tell that to strangers.
answers() {
  local code
  code=$(curl -sk --noproxy '*' -m "$1" -o /dev/null -w '%{http_code}' "https://$2/readyz")
  [[ $code == 200 || $code == 401 || $code == 403 ]]
}

# starting: checks that this machine's API server has only just been started. It opens its port seconds before it
# answers there. The oldest process counts, because pods may run the API servers of other clusters.
starting() {
  local seconds
  read -r seconds < <(ps -C kube-apiserver -o etimes= --sort=start_time) && ((seconds < 3))
}

# may_hold PORT OTHER...: a busy API server may need some time, and one that has ended refuses at once. But the kubelet
# may have restarted it since the last check.
may_hold() {
  if ! starting && answers 3 "127.0.0.1:$1"; then return 0; fi
  ! read -r _ < <(for other in "${@:2}"; do { answers 2 "$other" && echo ready; } & done; wait)
}

case $1 in
start)
  if [[ $5 ]]; then
    # shellcheck disable=SC2016 # for that shell, whose mount ends with it
    unshare --mount sh -ec 'mount -o ro "$0" /mnt && install -D /mnt/usr/bin/keepalived "$1"' "$5" "$6" || exit
    restorecon "$6" || : # systemd starts only a file with the label of a binary
  elif ! command -v keepalived >/dev/null; then
    systemd-sysext refresh # it is in a system extension, which not every system takes into use by itself
  fi
  read -r _ card _ < <(ip -o -4 address show to "$2")
  if [[ ! $card ]]; then echo "no network card has the address $2 yet" && exit 1; fi
  echo "interface $card" >"$3"
  ip address flush dev "$card" to "$4/32"
  # SELinux lets keepalived's scripts connect only with this switch.
  if [[ -e /sys/fs/selinux/enforce ]]; then setsebool keepalived_connect_any on || :; fi
  ;;
check)
  # keepalived 2.2.7 starts a check each second even if the last one still runs, which would starve a busy machine.
  # Such a check repeats the last result. SELinux lets keepalived's scripts make files directly in /run.
  exec 9<>/run/keepalived-muster.check
  flock -n 9
  if (($? == 1)); then # any other failure leaves the check without a lock
    read -r result <&9
    exit "${result:-0}"
  fi
  may_hold "${@:2}"
  result=$?
  echo "$result" >&9
  exit "$result"
  ;;
esac
