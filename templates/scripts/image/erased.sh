# shellcheck shell=bash
# Says what is erased from an image. The step clean erases it, and the script lists it when it refuses a machine.

# find_erased: sets REMOVED to the files and folders that are deleted, and EMPTIED to the files that lose their contents.
# EDITED are files of cloud-init that lose their key network.
find_erased() {
  local file
  REMOVED=()
  EDITED=()
  EMPTIED=(/etc/machine-id /etc/hostname)
  if booted; then find_builder; fi
  find_identity
  find_cloud_init
  find_nameservers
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
  for path in /etc/cloud/cloud.cfg /etc/cloud/cloud.cfg.d/*.cfg; do
    switches_network_off "$path" || continue
    if [[ $(lines_of others "$path" | bare) ]]; then EDITED+=("$path"); else removes "$path"; fi
  done
  for path in /etc/sysconfig/network-scripts/*; do
    if grep -qs 'Created by cloud-init' "$path"; then removes "$path"; fi
  done
}

# find_nameservers: cloud-init would put a clone's nameservers after the builder's. With cloud-init's setting dns = none,
# NetworkManager would not fill the file for a clone that uses DHCP. A link is written anew at each boot, and a mount is the
# host's. A file that is immutable, or that NetworkManager's other settings protect, is meant for the clones.
# So is that of a Debian without NetworkManager: with static addresses, nothing would fill it again.
find_nameservers() {
  local file=/etc/resolv.conf own=/etc/NetworkManager/conf.d/99-cloud-init.conf
  removes "$own"
  if [[ -L $file || ! -s $file || ! -w $file ]] || mountpoint -q "$file"; then return; fi
  if [[ -e /etc/debian_version && ! -e /etc/NetworkManager/NetworkManager.conf ]]; then return; fi
  if grep -Eqs --exclude="${own##*/}" '^ *(dns *= *none|rc-manager *= *unmanaged)' /etc/NetworkManager/{,conf.d/}*.conf; then return; fi
  EMPTIED+=("$file")
}

# list_erased: prints what the script would erase, and what else it would do to a server.
list_erased() {
  local file
  find_erased
  for file in "${REMOVED[@]}" "${EMPTIED[@]}"; do
    if [[ $file != /var/log/* ]]; then printf '%q\n' "$file"; fi
  done
  for file in "${EDITED[@]}"; do printf 'the key network in %q\n' "$file"; done
  echo "all logs in /var/log"
  echo "the package manager's lists and caches"
}

# lines_of network|others FILE: prints the lines of a YAML file that belong to its key network, or all others.
lines_of() {
  local line part=others key='^[^[:space:]#}]' network="^[\"']?network[\"']? *:"
  if [[ $(bare <"$2") == network:config:disabled ]]; then part=network key=$network; fi # it may be indented, or JSON
  while IFS= read -r line || [[ $line ]]; do
    if [[ $line =~ $key ]]; then part=others; fi
    if [[ $line =~ $network ]]; then part=network; fi
    if [[ $part == "$1" ]]; then printf '%s\n' "$line"; fi
  done <"$2"
}

# bare: prints YAML without its comments and its style.
bare() { sed 's/#.*//; /^---/d' | tr -d " \t\r\n{}\"'"; }

# switches_network_off FILE: FILE has cloud-init's setting network: {config: disabled}, in any style.
switches_network_off() { [[ -f $1 && $(lines_of network "$1" | bare) == *config:disabled* ]]; }
