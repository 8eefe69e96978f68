# shellcheck shell=bash
step "cleaning the image for cloning" "see the output above: /etc and /var must be writable"

# forget_records: of the steps' records only those stay that the first boot compares with what it finds. Others would make
# it skip work, or take the image for a machine that has lost its power.
forget_records() {
  local i
  find "$STATE" -mindepth 1 -maxdepth 1 ! -name binaries ! -name baked ! -name keys -exec rm -rf {} +
  for i in "${!KEY_FILES[@]}"; do commit "keys/${KEY_FILES[i]##*/}" "${KEY_FINGERPRINTS[i]}"; done
}

# forget_identity: removes what each machine makes for itself if it is missing. An empty machine-id is made anew too,
# and unlike a missing one it does not make systemd enable all units by their presets.
forget_identity() {
  if booted; then systemctl stop systemd-random-seed.service || :; fi # or else it writes a seed at the shutdown
  if mountpoint -q /etc/machine-id; then umount /etc/machine-id; fi
  : >/etc/machine-id
  if [[ ! -L /var/lib/dbus/machine-id ]]; then rm -f /var/lib/dbus/machine-id; fi
  echo localhost >/etc/hostname
  rm -f /etc/ssh/ssh_host_*key{,.pub} /var/lib/systemd/{random-seed,credential.secret} /var/lib/NetworkManager/{secret_key,*.lease} \
    /var/lib/{dhcp,dhclient,dhcpcd}/{*.lease*,duid,secret} /etc/nvme/host{nqn,id} /etc/docker/key.json \
    "$DATA_ROOT"/{engine-id,io.containerd.grpc.v1.introspection/uuid}
  # Debian's open-iscsi wants this line, and that of Enterprise Linux no file.
  if [[ -e /etc/iscsi/initiatorname.iscsi && -e /etc/debian_version ]]; then
    echo GenerateName=yes >/etc/iscsi/initiatorname.iscsi
  else
    rm -f /etc/iscsi/initiatorname.iscsi
  fi
}

# forget_cloud_init: removes its state and the network that it wrote, and what installers leave to keep it from running.
# A seed that is mounted is not on the disk.
forget_cloud_init() {
  local seed
  rm -rf /var/lib/cloud/{instance,instances,data,sem}
  for seed in /var/lib/cloud/seed/*; do mountpoint -q "$seed" || rm -rf "$seed"; done
  rm -f /etc/cloud/cloud-init.disabled \
    /etc/cloud/cloud.cfg.d/{99-installer,90-installer-network,subiquity-disable-cloudinit-networking}.cfg \
    /etc/netplan/{50-cloud-init,00-installer-config*}.yaml /etc/network/interfaces.d/50-cloud-init* /etc/systemd/network/10-cloud-init-* \
    /etc/NetworkManager/system-connections/cloud-init-* /etc/udev/rules.d/70-persistent-net.rules /etc/ssh/sshd_config.d/50-cloud-init.conf
  { grep -ls 'Created by cloud-init' /etc/sysconfig/network-scripts/* || :; } | xargs -r rm -f
}

# forget_builder: removes the keys with which the pipeline has logged in. It may still need its password to shut down.
forget_builder() {
  local user home
  for user in root $SUDO_USER; do
    home=$(getent passwd "$user" | cut -d: -f6) || continue
    rm -f "$home"/{.ssh/authorized_keys,.bash_history}
  done
}

done_already() { [[ -e $RUN/clean ]]; }

run_step() {
  local users
  end_runtime
  give_back
  if [[ -d /var/lib/apt/lists ]]; then apt-get clean && find /var/lib/apt/lists -type f ! -name lock -delete; fi
  rm -rf /var/cache/{yum,dnf,libdnf5}/*
  forget_records
  forget_cloud_init
  if booted; then forget_builder; fi
  forget_identity
  rm -rf /var/log/journal/*
  find /var/log -xdev -type f -exec truncate -s0 {} +
  sync
  users=$(awk -F: '$2 ~ /^\$/ { print $1 }' /etc/shadow | paste -sd' ')
  if [[ $users ]]; then say "$LABEL: warning: on each clone these users have the image's password: $users"; fi
  : >"$RUN/clean"
}
