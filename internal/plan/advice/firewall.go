package advice

import (
	"net/netip"
	"slices"

	"muster/internal/plan"
)

var firewallRules = []func(*checker, plan.Machine){rulePublicIPNeedsFirewall, ruleFirewallNeedsTrustedNetworks}

var (
	// carrierGradeNATRange is the shared address space of RFC 6598, which is not reachable from the internet.
	carrierGradeNATRange = netip.MustParsePrefix("100.64.0.0/10")
	// placeholderIPRange contains the example IP addresses that gen init writes. Another rule tells the user to
	// replace them.
	placeholderIPRange = netip.MustParsePrefix("192.0.2.0/24")
)

// Rule: A machine with a public IP address should set system.firewall explicitly if its profile disables the firewall
// by default (a warning).
func rulePublicIPNeedsFirewall(c *checker, m plan.Machine) {
	n, firewall := m.Target.Node, m.Profile.Firewall
	if n == nil || m.Target.System.Firewall.Set || m.Profile.Defaults.Firewall.V != "disabled" || len(firewall.Services.Items) == 0 {
		return
	}
	addresses := []netip.Addr{n.Address.V.Parsed, n.Address.V.IPv6}
	public := slices.IndexFunc(addresses, func(a netip.Addr) bool {
		return a.IsGlobalUnicast() && !a.IsPrivate() && !carrierGradeNATRange.Contains(a) && !placeholderIPRange.Contains(a)
	})
	if public < 0 {
		return
	}
	instead := "set system: {firewall: keep}, and open only the ports that docs/networking.md lists"
	if firewall.Manager.Set {
		instead = "set system: {firewall: ports, firewallTrusted: [NETWORK OF THE MACHINES]}"
	}
	at := n.Address.At
	at.Path = "spec.system.firewall" // one path for all machines, so that the warning appears once
	c.warn(at, instead+"; or set {firewall: disabled}, if a firewall in front of the machines protects them",
		"%s has the public IP address %s, and disables its firewall", m.Config.Name, addresses[public])
}

// Rule: If system.firewall is set to ports, firewallTrusted should be set too. Otherwise the cluster's internal ports
// are open to every IP address (a notice).
func ruleFirewallNeedsTrustedNetworks(c *checker, m plan.Machine) {
	system := m.Target.System
	if system.Firewall.V != "ports" || len(system.FirewallTrusted.Items) > 0 {
		return
	}
	c.notice(system.Firewall.At, "list the networks of the cluster's machines in system.firewallTrusted",
		"the ports of etcd, the kubelet and the CNI plugin are open to every IP address")
}
