# shellcheck shell=bash
step "letting the kubelet use the route to the control planes" "see the output above: /etc/systemd/system must be writable"

# Only a first boot writes the drop-in, so a node that has joined without it keeps its IP address.
DROP_IN=/etc/systemd/system/kubelet.service.d/13-muster-node-ip.conf

done_already() { [[ -e $DROP_IN || -e $RUN/no-ip ]]; }

# kubeadm has systemd read the units again.
run_step() {
  if command -v ip >/dev/null; then
    printf '[Service]\nExecStartPre=-/bin/bash %s node-ip\n' "$0" | atomic_write "$DROP_IN"
  else
    say "$LABEL: warning: the image lacks the binary ip, so the kubelet uses the NIC of the default route: add it to packages.extra"
    : >"$RUN/no-ip"
  fi
}
