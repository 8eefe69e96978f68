package plan

import (
	"fmt"
	"strings"

	"muster/internal/node"
)

// firewallFile has muster's table for nftables. The step prepare/firewall-table names it too.
const firewallFile = etcFolder + "/firewall.nft"

// planNftables writes a table that drops what comes to the machine itself and is not among the openings. It leaves all other tables
// alone, and does not filter what the machine forwards: that is for kube-proxy and the pod network. The file's first two lines
// remove an earlier table, also if there is none. Port 546 is for DHCPv6.
func (m *machine) planNftables(o openings) {
	var b strings.Builder
	b.WriteString(`table inet muster
delete table inet muster
table inet muster {
  chain input {
    type filter hook input priority 10; policy drop;
`)
	if senders := m.vrrpSenders(); len(senders) > 0 {
		// Neither pods nor trusted networks may talk to keepalived. The multicast address is left to other VRRP routers.
		fmt.Fprintf(&b, "    meta l4proto %s ip saddr { %s } accept\n", vrrp, strings.Join(senders, ", "))
		fmt.Fprintf(&b, "    meta l4proto %s ip daddr != 224.0.0.18 drop\n", vrrp)
	}
	b.WriteString(`    ct state established,related accept
    iif lo accept
    meta l4proto { icmp, ipv6-icmp } accept
    ip6 daddr fe80::/64 udp dport 546 accept
    tcp dport 22 accept
`)
	for _, source := range o.sources {
		family := "ip"
		if strings.Contains(source, ":") {
			family = "ip6"
		}
		fmt.Fprintf(&b, "    %s saddr %s accept\n", family, source)
	}
	for _, opening := range o.ports {
		port, protocol, _ := strings.Cut(opening, "/")
		fmt.Fprintf(&b, "    %s dport %s accept\n", protocol, port)
	}
	for _, protocol := range o.protocols {
		fmt.Fprintf(&b, "    meta l4proto %s accept\n", protocol)
	}
	b.WriteString("  }\n}\n")
	at := m.System.Firewall.At
	m.addText(firewallFile, b.String(), at)
	// It starts before the network. nftables.service comes first, because its usual file removes all tables.
	m.addUnit(node.Unit{Name: "muster-firewall.service", At: at, Contents: `[Unit]
Description=Muster: let in only the cluster's ports
DefaultDependencies=no
Wants=network-pre.target
Before=network-pre.target
After=nftables.service

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/usr/sbin/nft -f ` + firewallFile + `
ExecReload=/usr/sbin/nft -f ` + firewallFile + `
ExecStop=-/usr/sbin/nft delete table inet muster

[Install]
WantedBy=multi-user.target
`})
}
