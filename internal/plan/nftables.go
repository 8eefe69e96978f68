package plan

import (
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/node"
)

// NftablesFile is the path of Muster's nftables table. The steps firewall-table use the same path.
const NftablesFile = etcFolder + "/firewall.nft"

// FirewallFiles returns the paths of the table, and of the units that load it.
func FirewallFiles() []string {
	paths := []string{NftablesFile}
	for _, u := range firewallUnits(problem.At{}) {
		for _, f := range u.Files() {
			paths = append(paths, f.Path)
		}
	}
	return paths
}

// envoyMarkMatch matches the packets that Cilium redirects to Envoy for Ingress, the Gateway API and layer 7 policies.
// These packets keep their destination and bypass conntrack. Source: MARK_MAGIC_TO_PROXY in bpf/lib/common.h of Cilium
// 1.20.
const envoyMarkMatch = "meta mark & 0xf00 == 0x200"

// planNftables writes Muster's nftables table and the unit that loads it. It does not touch other tables. The file's
// first two lines delete the previous table, and succeed even if none exists.
func (m *machine) planNftables() {
	var b strings.Builder
	chain := func(name string, rules []string) {
		fmt.Fprintf(&b, "  chain %s {\n    %s\n  }\n", name, strings.Join(rules, "\n    "))
	}
	b.WriteString("table inet muster\ndelete table inet muster\ntable inet muster {\n")
	if m.enforcesFirewallFrom() {
		chain("prerouting", m.preroutingChainRules())
	}
	if m.firewallManager() == "nftables" {
		chain("input", m.inputChainRules())
	}
	if filter := m.portFilter(); filter != nil {
		chain("cluster_ports", m.clusterPortsChainRules(filter))
	}
	if m.blocksMetadataService() {
		chain("metadata", m.metadataChainRules())
	}
	b.WriteString("}\n")
	at := m.System.Firewall.At
	m.addText(NftablesFile, b.String(), at)
	m.addUnits(firewallUnits(at))
}

// firewallUnits returns the unit that loads the table, and the drop-ins of the kubelet and nftables.service for it.
func firewallUnits(at problem.At) []node.Unit {
	// The unit starts before the network, but after nftables.service, whose default configuration flushes all tables.
	loader := node.Unit{Name: "muster-firewall.service", At: at, Contents: `[Unit]
Description=Muster: let in only the cluster's ports
DefaultDependencies=no
Wants=network-pre.target
Before=network-pre.target
After=nftables.service

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/usr/sbin/nft -f ` + NftablesFile + `
ExecReload=/usr/sbin/nft -f ` + NftablesFile + `
ExecStop=-/usr/sbin/nft delete table inet muster

[Install]
WantedBy=multi-user.target
`}
	// If the table failed to load, the kubelet does not start, so the Node stays NotReady. If the firewall unit was
	// stopped on purpose, the kubelet does start.
	kubelet := node.Unit{Name: "kubelet.service", At: at, DropIns: []node.DropIn{{Name: "20-muster-firewall.conf", Contents: `[Unit]
After=muster-firewall.service

[Service]
ExecStartPre=/bin/sh -c 'if systemctl is-failed --quiet muster-firewall; then echo muster-firewall.service has failed; exit 1; fi'
`}}}
	// nftables.service flushes all tables when it starts, reloads or stops. systemd 219 knows only this name of the verb.
	const reload = "=-/bin/systemctl --no-block reload-or-try-restart muster-firewall.service\n"
	flusher := node.Unit{Name: "nftables.service", At: at, DropIns: []node.DropIn{{Name: "20-muster-firewall.conf",
		Contents: "[Service]\nExecStartPost" + reload + "ExecReload" + reload + "ExecStopPost" + reload}}}
	return []node.Unit{loader, kubelet, flusher}
}

// inputPriority returns the priority of the chains on the input hook. In IPVS mode Service IPs are local addresses, and
// IPVS takes their packets at priority 99.
func (m *machine) inputPriority() int {
	if m.usesIPVS() {
		return 110
	}
	return 10
}

// inputChainRules returns rules that drop traffic to the machine unless firewallAllowList allows it. Port 546 is for
// DHCPv6. DNATed packets are accepted for Services whose pods use hostNetwork.
func (m *machine) inputChainRules() []string {
	o := m.firewallAllowList()
	rules := []string{fmt.Sprintf("type filter hook input priority %d; policy drop;", m.inputPriority())}
	if senders := m.vrrpPeerIPs(); len(senders) > 0 {
		// Only control planes may send VRRP to keepalived, not pods or trusted networks. VRRP multicast is left alone
		// for other routers.
		rules = append(rules, fmt.Sprintf("meta l4proto %s ip saddr { %s } accept", vrrpProtocolNumber, strings.Join(senders, ", ")),
			fmt.Sprintf("meta l4proto %s ip daddr != 224.0.0.18 drop", vrrpProtocolNumber))
	}
	rules = append(rules, "ct state established,related accept", "ct status dnat accept", "iif lo accept",
		"meta l4proto { icmp, ipv6-icmp } accept", "ip6 daddr fe80::/64 udp dport 546 accept", "tcp dport 22 accept",
		includeSSHRules("accept"))
	if m.Cluster.Spec.CNI.Cilium.Known() {
		rules = append(rules, envoyMarkMatch+" accept")
	}
	rules = slices.Concat(rules, rulesForNetworks("saddr", o.sources, "accept"), rulesForPorts("", o.ports, "accept"),
		rulesForPorts("", o.protocols, "accept"))
	if m.usesIPVS() {
		rules = append(rules, m.ipvsHostNetworkRules()...)
	}
	return rules
}

// ipvsHostNetworkRules returns rules that accept traffic that IPVS has forwarded to a local hostNetwork pod. Unlike
// kube-proxy's other modes, IPVS does not mark such connections as DNATed. The rules match the original destination
// instead: a NodePort, or an IP address other than the machine's. The IP address of a machine in a pool is unknown, so
// only NodePorts match.
func (m *machine) ipvsHostNetworkRules() []string {
	rules := []string{"meta l4proto { tcp, udp } ct original proto-dst " + m.nodePortRange() + " accept"}
	if m.Node != nil && m.Node.Address.Set {
		for _, address := range m.Node.Address.V.Parts() {
			rules = append(rules, fmt.Sprintf("%[1]s daddr %[2]s ct original %[1]s daddr != %[2]s accept", nftAddressFamily(address),
				address))
		}
	}
	return rules
}

// preroutingChainRules returns rules that restrict SSH, the API server, the rendezvous and NodePorts to firewallFrom
// and the trusted networks. The rules run after conntrack (-200) and before kube-proxy's DNAT (-100), because NodePort
// packets never reach the input chain.
func (m *machine) preroutingChainRules() []string {
	return slices.Concat(
		[]string{"type filter hook prerouting priority -150; policy accept;", "ct state established,related accept", "iif lo accept"},
		rulesForNetworks("saddr", append(m.firewallAllowList().sources, decode.Strings(m.System.FirewallFrom)...), "accept"),
		m.routedTrafficRules(),
		rulesForPorts("", decode.Strings(m.System.FirewallPorts), "accept"),
		rulesForPorts("fib daddr type local ", slices.Concat([]string{"22/tcp"}, m.sshFirewallPorts(), m.userFacingPorts()), "drop"),
		[]string{includeSSHRules("drop")})
}

// includeSSHRules returns the statement that includes a rule with this verdict for each port that the machine has found
// its SSH server on; see scripts/ssh-ports.sh. With the wildcard, nft accepts a missing file.
func includeSSHRules(verdict string) string {
	return `include "` + etcFolder + "/ssh-ports/" + verdict + `*.nft"`
}

// routedTrafficRules returns rules that block a neighbouring host that has added a route to the pod or Service subnet,
// for example to reach the API server through its Service.
func (m *machine) routedTrafficRules() []string {
	networking := m.Cluster.Spec.Kubernetes.Networking
	if m.cniHandlesServices() {
		// A packet for a LoadBalancer Service or a hostPort already has the pod's IP address, so the pod subnet cannot
		// be blocked.
		return rulesForNetworks("daddr", networking.ServiceSubnet.V.Parts(), "drop")
	}
	rules := rulesForNetworks("daddr", m.ownNetworks(), "drop")
	if m.Cluster.Spec.CNI.Cilium.Known() {
		// With a layer 7 policy, a packet that kube-proxy has sent to a pod passes this chain again on its way to Envoy.
		return append(rulesForNetworks("daddr", networking.PodSubnet.V.Parts(), envoyMarkMatch+" accept"), rules...)
	}
	return rules
}

// cniHandlesServices reports whether the CNI plugin translates Service IPs with eBPF, before netfilter sees a packet.
// Cilium and Calico can also do this while kube-proxy runs.
func (m *machine) cniHandlesServices() bool {
	cni := m.Cluster.Spec.CNI
	switch {
	case m.isKubeProxyDisabled():
		return true
	case cni.Cilium.Known():
		return m.chart.isTrue("kubeProxyReplacement")
	case cni.Calico.Known():
		return m.chart.get(calicoNetworkPath("linuxDataplane")...) == "BPF"
	}
	return false
}

// rulesForNetworks returns an nftables rule for each network. side is saddr or daddr, and action is the rest of the
// rule.
func rulesForNetworks(side string, networks []string, action string) (rules []string) {
	for _, network := range networks {
		rules = append(rules, fmt.Sprintf("%s %s %s %s", nftAddressFamily(network), side, network, action))
	}
	return rules
}

// rulesForPorts returns an nftables rule for each PORT/PROTOCOL or PROTOCOL entry. Each rule is prefixed with condition.
func rulesForPorts(condition string, ports []string, verdict string) (rules []string) {
	for _, opening := range ports {
		match := "meta l4proto " + opening
		if port, protocol, hasPort := strings.Cut(opening, "/"); hasPort {
			match = protocol + " dport " + port
		}
		rules = append(rules, condition+match+" "+verdict)
	}
	return rules
}

func nftAddressFamily(address string) string {
	if strings.Contains(address, ":") {
		return "ip6"
	}
	return "ip"
}
