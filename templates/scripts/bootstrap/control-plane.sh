# shellcheck shell=bash
step "founding or joining the cluster through the rendezvous" \
  "see rendezvous status; journalctl -u muster-rendezvous -u kubelet; containers of kube-system. It waits for a majority of control planes"
shows "$PHASES|rendezvous: .*" # the console has shown these lines already

# Each control plane has the configurations for init and join. The rendezvous' lease decides which one runs kubeadm
# init.
done_already() { kubeadm_done init || kubeadm_done join; }

# hold_api_server: before 1.33, kubeadm join starts the API server long before its etcd. That server takes connections
# and never answers, also those of kubeadm and the kubelet, which have to succeed before etcd is added. So the manifest
# gets a name that the kubelet ignores, just before the kubelet starts.
# Two runs of kubeadm with --skip-phases would override the spec's skipPhases.
hold_api_server() {
  ((${KUBERNETES_VERSION:3:2} < 33)) || return 0
  local hide="test -s $STATE/join.done || test -s etcd.yaml || mv kube-apiserver.yaml .kube-apiserver.yaml 2>/dev/null"
  echo "ExecStartPre=-/bin/sh -c 'cd /etc/kubernetes/manifests; $hide'" >>/run/systemd/system/kubelet.service.d/muster.conf
}

# release_api_server: gives the manifest its name back, if it is held. Two shells may do so at the same time.
release_api_server() {
  local held=/etc/kubernetes/manifests/.kube-apiserver.yaml
  mv "$held" /etc/kubernetes/manifests/kube-apiserver.yaml 2>/dev/null || [[ ! -e $held ]]
}

# follow_etcd SHELL: when etcd's manifest is written, this releases the API server and syncs the disk, until the shell
# ends. kubeadm does not sync, and etcd counts this machine as a voter before kubeadm join has ended. If a power cut
# destroyed the manifest, etcd could have no majority without this machine.
follow_etcd() {
  local synced=""
  while [[ -d /proc/$1 ]]; do
    if [[ ! -s /etc/kubernetes/manifests/etcd.yaml ]]; then
      synced=""
    else
      release_api_server || :
      [[ $synced ]] || sync
      synced=yes
    fi
    sleep 0.5
  done
}

# restart_soon: until the next boot, a kubelet that ends is started again after one second. Old kubeadms start it before
# its files are there, and the unit of the packages then waits ten seconds. kubeadm has systemd read the units again.
# systemd 219 knows StartLimitInterval in this section only, and later versions still read it here
# (load-fragment-gperf).
restart_soon() {
  mkdir -p /run/systemd/system/kubelet.service.d
  printf '[Service]\nRestartSec=1\nStartLimitInterval=0\n' >/run/systemd/system/kubelet.service.d/muster.conf
}

# store_formed: checks that the store has a founder, because the service answers before it has one.
store_formed() { [[ $(timeout 1 rendezvous status --json) == *'"founder": "'[!\"]* ]]; }

# await_store: the service has started a moment ago. If rendezvous init came before its store, it would pause for two seconds.
await_store() {
  if systemctl is-active --quiet muster-rendezvous.service; then POLL=0.1 WAIT=2 wait_for store_formed &>/dev/null || :; fi
}

# relay_rendezvous SHELL: the rendezvous writes only to /dev/console. Until the shell ends, this copies the lines of its
# service and of its commands to the other consoles.
relay_rendezvous() {
  local line
  grep -q ' ' /sys/class/tty/console/active || return 0
  {
    journalctl --boot --follow --lines=50 --output=cat --unit=muster-rendezvous.service &
    # shellcheck disable=SC2154 # log is the runner's
    tail -f -s.2 -n+1 --pid="$1" "$log" || :
    kill $!
  } | while IFS= read -r line; do
    if [[ $line == "muster: rendezvous: "* ]]; then other_consoles "${line#muster: }"; fi
  done
}

# await_images: waits until the step kubeadm-images has pulled the images of the static pods, or has failed to.
await_images() {
  flock -n "$RUN/images.lock" true || waiting "the images of the control plane"
  flock -w "$WAIT" "$RUN/images.lock" true || echo "the images are not there yet: kubeadm pulls them"
}

# use_config FILE: makes $RUN/kubeadm.yaml a link to the file. If the machine has the images of the static pods, the first
# try gets a copy that tells kubeadm to pull nothing, so that it does not wait for kube-proxy and CoreDNS. Before another
# try, the phase reset puts the link in place of the copy.
use_config() {
  rm -f "$RUN"/kubeadm.{yaml,link}
  if [[ -e $RUN/images.pulled ]]; then
    (umask 077 && sed 's/^\(  imagePullPolicy:\) IfNotPresent$/\1 Never/' "$1" >"$RUN/kubeadm.yaml")
    ln -s "$1" "$RUN/kubeadm.link"
  else
    ln -s "$1" "$RUN/kubeadm.yaml"
  fi
}

run_step() {
  local rc=0 shell=$BASHPID
  restart_soon
  pin_name "$NODE_NAME"
  if [[ ! -e $STATE/kubeadm.started ]]; then
    keep_files
    commit kubeadm.started
  fi
  if ! recorded init.done && ! recorded join.done; then
    relay_rendezvous "$shell" &>/dev/null 3>&- &
    await_images
    await_store
    use_config "$KUBEADM_INIT"
    rendezvous init -- kubeadm init --config "$RUN/kubeadm.yaml" --skip-token-print "${KUBEADM_FLAGS[@]}" "${INIT_FLAGS[@]}" || rc=$?
    case $rc in
    0) commit init.done ;;
    10)
      hold_api_server
      follow_etcd "$shell" &
      use_config "$KUBEADM_JOIN"
      rendezvous join -- kubeadm join --config "$RUN/kubeadm.yaml" "${KUBEADM_FLAGS[@]}"
      release_api_server
      sync
      commit join.done
      # The kubelet has failed several times to reach its own API server, and its backoff would now last up to 26 seconds.
      systemctl restart --no-block kubelet.service || :
      ;;
    *) return "$rc" ;;
    esac
  fi
  rm -f "$STATE/kept"
}
