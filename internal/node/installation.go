package node

// Installation holds the data that install.sh needs in addition to a Config. It describes how to verify that the
// script runs on the right machine, and what the first boot will change.
type Installation struct {
	// Addresses are IP addresses that the machine must have.
	Addresses []string
	// Architecture is a GOARCH value.
	Architecture string
	// OSReleases are the accepted values of ID-VERSION_ID in /etc/os-release.
	OSReleases []string

	// FirewallManager is the tool that manages the host firewall. It is empty if the first boot enables no firewall.
	FirewallManager string
	// OpenPorts are the TCP ports that the firewall allows besides 22, as PORT or FIRST-LAST. PublicPorts are the
	// ports that are also open outside of AllowedNetworks.
	OpenPorts, PublicPorts []string
	OpenUDPPorts           []string
	// TrustedNetworks may connect to every port. If AllowedNetworks is not empty, SSH is closed to all other networks.
	TrustedNetworks, AllowedNetworks []string
	// UnexpectedFirewalls are the OS's firewall services, if the spec does not say what happens to them. install.sh then
	// refuses a machine with an active firewall, which would block the cluster.
	UnexpectedFirewalls []string

	// RemovesRules is true if the first boot removes the iptables rules that reject all traffic.
	RemovesRules bool
	DisablesSwap bool
}
