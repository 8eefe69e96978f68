# shellcheck shell=bash
# Gives the files of its arguments to NetworkManager in a sandbox, and prints its warnings.
log=/run/NetworkManager.log

# warnings PREFIX: prints and forgets the warnings about settings. Others are about the sandbox, which has no udev.
warnings() {
  grep -aE '<(warn|error)> +\[[0-9.]+\] (config|keyfile|settings)' "$log" | while read -r line; do echo "$1$line"; done
  : >"$log"
}

mount -t sysfs -o ro sysfs /sys
echo 0123456789abcdef0123456789abcdef >/etc/machine-id
printf '[device-sandbox]\nmanaged=false\n' >/etc/NetworkManager/conf.d/sandbox.conf
for file; do
  if [[ $file == *.conf ]]; then cp "$file" "/etc/NetworkManager/conf.d/${file//\//_}"; fi
done
mkdir /run/dbus
dbus-daemon --system --nosyslog 2>/dev/null
NetworkManager --debug >>"$log" 2>&1 &
for _ in $(seq 600); do
  [[ $(nmcli --get-values RUNNING general 2>&1) != running ]] || break
  sleep 0.1
done
nmcli connection reload || cat "$log"
warnings ''

# One at a time, because the connections of different machines have the same UUIDs.
keyfile=/etc/NetworkManager/system-connections/only.nmconnection
for file; do
  if [[ $file == *.conf ]]; then continue; fi
  install -m 600 "$file" "$keyfile"
  nmcli connection reload
  [[ $(nmcli --get-values FILENAME connection) == *"$keyfile"* ]] || echo "$file: is no connection"
  warnings "$file: "
done
