package node

// Installation is what install.sh knows in addition to a Config: how it recognizes the node's machine, and what the
// first boot will do there.
type Installation struct {
	// Addresses are IP addresses that the machine must have.
	Addresses []string
	// Architecture is a GOARCH value.
	Architecture string
	// OSReleases are the accepted values of ID-VERSION_ID in /etc/os-release.
	OSReleases []string

	// FirewallManager is the program that filters incoming traffic, or empty if the first boot enables no firewall.
	FirewallManager string
	// OpenPorts are the TCP ports that the firewall allows besides 22, as PORT or FIRST-LAST. PublicPorts are those
	// that AllowedNetworks does not restrict.
	OpenPorts, PublicPorts []string
	OpenUDPPorts           []string
	// TrustedNetworks reach every port. If there are AllowedNetworks, no other network reaches SSH.
	TrustedNetworks, AllowedNetworks []string

	// RemovesRules is true if the first boot removes the iptables rules that refuse all traffic.
	RemovesRules bool
	DisablesSwap bool
}
