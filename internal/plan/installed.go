package plan

import (
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/spec"
)

// installScriptSettings returns the settings that install.sh checks and prints, or nil if the machine does not use
// install.sh.
func (m *machine) installScriptSettings() *node.Installation {
	if !m.IsInstalled() {
		return nil
	}
	open := m.firewallAllowList()
	return &node.Installation{
		Addresses:       m.Node.Address.V.Parts(),
		Architecture:    m.Architecture.V,
		OSReleases:      decode.Strings(m.profile.OSReleases),
		FirewallManager: m.firewallManager(),
		OpenPorts:       portsForProtocol("tcp", open.ports),
		OpenUDPPorts:    portsForProtocol("udp", open.ports),
		PublicPorts:     portsForProtocol("tcp", decode.Strings(m.System.FirewallPorts)),
		TrustedNetworks: open.sources,
		AllowedNetworks: decode.Strings(m.System.FirewallFrom),
		KnownFirewalls:  decode.Strings(m.profile.Firewall.Services),
		Traffic:         m.clusterTraffic(),
		RemovesRules:    m.removesImageIPTablesRules(),
		DisablesSwap:    m.System.Swap.V == "disabled",
	}
}

// portsForProtocol returns the ports and port ranges of one protocol from a list of PORT/PROTOCOL entries.
func portsForProtocol(protocol string, openings []string) (ports []string) {
	for _, opening := range openings {
		if port, matches := strings.CutSuffix(opening, "/"+protocol); matches {
			ports = append(ports, port)
		}
	}
	return ports
}

// installsSudo reports whether the first boot installs sudo. Cloud images have it, but Debian's installer omits it if
// root has a password.
func (m *machine) installsSudo() bool {
	hasRule := func(u spec.User) bool { return u.Sudo.Set }
	return m.IsInstalled() && !m.Packages.Preinstalled.V && m.profile.Packages.Manager.Set && slices.ContainsFunc(m.Users.Items, hasRule)
}
