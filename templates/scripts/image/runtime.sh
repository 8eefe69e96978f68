# shellcheck shell=bash
step "starting $RUNTIME for the container images" \
  "see its output above. A chroot needs /proc, /sys with its control groups, and /dev; the disk must be fit for overlayfs"

# The runtime is started without systemd, which a chroot does not have. Its configuration, socket and state are in $RUN,
# so only its images stay.
answers() {
  if [[ $RUNTIME == docker ]]; then
    timeout 20 docker info &>/dev/null
  else
    [[ -S $CRI_SOCKET ]] && { cri ImageStatus none || grep -q '^grpc-status: 0' "$RUN/headers"; } 2>/dev/null
  fi
}
answers_or_ended() { answers || [[ ! -d /proc/$! ]]; }

done_already() { own_runtime && answers; }

run_step() {
  local unit command=(containerd --config "$RUN/config" --address "$CRI_SOCKET" --state "$RUN/state")
  end_runtime
  for unit in kubelet.service docker.socket "$RUNTIME_SERVICE" containerd.service; do
    if booted && systemctl is-active --quiet "$unit"; then systemctl stop "$unit"; fi
  done
  printf %s "$RUNTIME_SETTINGS" >"$RUN/config"
  if [[ $RUNTIME == docker ]]; then
    command=(dockerd --config-file "$RUN/config" --host "$DOCKER_HOST" --exec-root "$RUN/state" --pidfile "$RUN/docker.pid"
      --bridge none --iptables=false --ip-forward=false --ip-masq=false)
    mkdir -p "$DOCKER_CONFIG"
    printf %s "$DOCKER_LOGINS" >"$DOCKER_CONFIG/config.json"
  fi
  # Older releases of Go know a SOCKS proxy only by this name.
  HTTP_PROXY=${HTTP_PROXY/#socks5h/socks5} HTTPS_PROXY=${HTTPS_PROXY/#socks5h/socks5} "${command[@]}" &>"$RUN/runtime.out" 3>&- &
  echo $! >"$RUN/pid"
  POLL=0.2 WAIT=$((WAIT / 2)) wait_for answers_or_ended || :
  answers || { grep -v level=info "$RUN/runtime.out" | tail && echo "$RUNTIME does not answer" && return 1; }
}
