# shellcheck shell=bash
step "enabling the kubelet" "see systemctl status kubelet.service: the unit comes with the kubelet's package or with the profile"

done_already() { systemctl is-enabled --quiet kubelet.service; }

# kubeadm has systemd read the units again.
run_step() { systemctl enable --no-reload kubelet.service; }
