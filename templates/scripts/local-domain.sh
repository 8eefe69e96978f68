# shellcheck shell=sh
# systemd-resolved reserves .local for multicast DNS. With the routing domain ~local on an interface it asks that
# interface's nameservers too. Pods do not get routing domains. Source: dns_scope_good_domain of systemd 252.
set -euf
systemctl -q is-active systemd-resolved.service || exit 0

# The network may count as online before DHCP has answered.
for _ in $(seq 30); do
  if resolvectl dns | grep -q ': .'; then break; fi
  sleep 1
done

for link in $(resolvectl dns | sed -n 's/^Link [0-9]* (\(.*\)): ..*/\1/p'); do
  domains=$(resolvectl domain "$link" | sed '1s/^[^)]*)://')
  # A VPN's nameservers answer only for its own domains.
  case "$domains $(resolvectl default-route "$link")" in *'~local '* | *': no') continue ;; esac
  file=$(networkctl status -n0 "$link" 2>/dev/null | sed -n 's|^ *Network File: /.*/\(.*[.]network\)$|\1|p')
  if [ "$file" ]; then
    mkdir -p "/etc/systemd/network/$file.d"
    printf '[Network]\nDomains=~local\nDNSDefaultRoute=yes\n' >"/etc/systemd/network/$file.d/50-muster-local-domain.conf"
  elif uuid=$(nmcli -g UUID,DEVICE connection show --active 2>/dev/null | sed -n "s/:$link\$//p") && [ "$uuid" ]; then
    nmcli connection modify uuid "$uuid" +ipv4.dns-search '~local'
    nmcli device reapply "$link"
    continue
  fi
  # A reload of networkd would drop the lease, and the routes of the CNI plugin. A routing domain takes the default
  # route for names from an interface, unless that is set explicitly.
  resolvectl default-route "$link" yes
  # shellcheck disable=SC2086 # a list of domains
  resolvectl domain "$link" $domains '~local'
done
