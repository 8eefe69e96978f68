# shellcheck shell=bash
# Says what is erased from an image. The step clean erases it, and the script lists it when it refuses a machine.

# find_erased: sets REMOVED to the files and folders that are deleted, and EMPTIED to the files that lose their contents.
find_erased() {
  local file
  REMOVED=()
  EMPTIED=(/etc/machine-id /etc/hostname)
  if booted; then find_builder; fi
  find_identity
  find_cloud_init
  removes /var/log/journal/* /var/cache/{yum,dnf,libdnf5}/*
  while IFS= read -rd '' file; do EMPTIED+=("$file"); done < <(find /var/log -xdev -type f -size +0 ! -path '/var/log/journal/*' -print0)
}

# removes PATH...: adds those paths to REMOVED that exist.
removes() {
  local path
  for path; do
    if [[ -e $path || -L $path ]]; then REMOVED+=("$path"); fi
  done
}

# find_builder: the keys with which the pipeline has logged in. It may still need its password to shut down.
find_builder() {
  local user home
  for user in root ${SUDO_USER:+"$SUDO_USER"}; do
    home=$(getent passwd "$user" | cut -d: -f6) || continue
    removes "$home"/{.ssh/authorized_keys,.bash_history}
  done
}

# find_identity: what each machine makes for itself if it is missing.
find_identity() {
  if [[ ! -L /var/lib/dbus/machine-id ]]; then removes /var/lib/dbus/machine-id; fi
  removes /etc/ssh/ssh_host_*key{,.pub} /var/lib/systemd/{random-seed,credential.secret} /var/lib/NetworkManager/{secret_key,*.lease} \
    /var/lib/{dhcp,dhclient,dhcpcd}/{*.lease*,duid,secret} /etc/nvme/host{nqn,id} /etc/docker/key.json \
    "$DATA_ROOT"/{engine-id,io.containerd.grpc.v1.introspection/uuid}
  # Debian's open-iscsi wants a line in this file, which the step clean writes. That of Enterprise Linux wants no file.
  if [[ -e /etc/iscsi/initiatorname.iscsi && -e /etc/debian_version ]]; then
    EMPTIED+=(/etc/iscsi/initiatorname.iscsi)
  else
    removes /etc/iscsi/initiatorname.iscsi
  fi
}

# find_cloud_init: its state and the network that it wrote, and what installers leave to keep it from running. A seed that
# is mounted is not on the disk.
find_cloud_init() {
  local path
  removes /var/lib/cloud/{instance,instances,data,sem}
  for path in /var/lib/cloud/seed/*; do mountpoint -q "$path" || removes "$path"; done
  removes /etc/cloud/cloud-init.disabled \
    /etc/cloud/cloud.cfg.d/{99-installer,90-installer-network}.cfg \
    /etc/netplan/{50-cloud-init,00-installer-config*}.yaml /etc/network/interfaces.d/50-cloud-init* /etc/systemd/network/10-cloud-init-* \
    /etc/NetworkManager/system-connections/cloud-init-* /etc/udev/rules.d/70-persistent-net.rules /etc/ssh/sshd_config.d/50-cloud-init.conf
  # Installers and people give this file many names. With it a clone, which lacks the files above, has no network.
  for path in /etc/cloud/cloud.cfg.d/*.cfg; do
    if switches_network_off "$path"; then removes "$path"; fi
  done
  for path in /etc/sysconfig/network-scripts/*; do
    if grep -qs 'Created by cloud-init' "$path"; then removes "$path"; fi
  done
}

# list_erased: prints what the script would erase, and what else it would do to a server.
list_erased() {
  local file
  find_erased
  for file in "${REMOVED[@]}" "${EMPTIED[@]}"; do
    if [[ $file != /var/log/* ]]; then printf '%q\n' "$file"; fi
  done
  echo "all logs in /var/log"
  echo "the package manager's lists and caches"
}

# switches_network_off FILE: FILE has cloud-init's setting network: {config: disabled}, in any style, and no other.
switches_network_off() {
  [[ -f $1 && $(sed 's/#.*//; /^---/d' "$1" | tr -d " \t\r\n{}\"'") == network:config:disabled ]]
}
