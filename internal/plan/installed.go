package plan

import (
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/spec"
)

// installation returns what install.sh checks and announces, or nil for a machine that gets no such script.
func (m *machine) installation() *node.Installation {
	if !m.IsInstalled() {
		return nil
	}
	open := m.openings()
	return &node.Installation{
		Addresses:       m.Node.Address.V.Parts(),
		Architecture:    m.Architecture.V,
		OSReleases:      decode.Strings(m.profile.OSReleases),
		FirewallManager: m.firewallManager(),
		OpenPorts:       tcpPorts(open.ports),
		PublicPorts:     tcpPorts(decode.Strings(m.System.FirewallPorts)),
		TrustedNetworks: open.sources,
		AllowedNetworks: decode.Strings(m.System.FirewallFrom),
		RemovesRules:    m.removesImageRules(),
		DisablesSwap:    m.System.Swap.V == "disabled",
	}
}

// tcpPorts returns the TCP ports and ranges in a list of PORT/PROTOCOL.
func tcpPorts(openings []string) (ports []string) {
	for _, opening := range openings {
		if port, isTCP := strings.CutSuffix(opening, "/tcp"); isTCP {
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
