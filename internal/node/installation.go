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
	// KnownFirewalls are the OS's firewall services.
	KnownFirewalls []string
	Traffic        ClusterTraffic

	// RemovesRules is true if the first boot removes the iptables rules that reject all traffic.
	RemovesRules bool
	DisablesSwap bool
}

// ClusterTraffic describes the packets with which install.sh tests the firewall rules of the machine's owner.
type ClusterTraffic struct {
	// Needed has entries of the form "SOURCE DESTINATION PORT/PROTOCOL", which must all pass.
	Needed []string
	// PodAddresses are the IP addresses in Needed that belong to a pod on this node, behind PodNIC.
	PodAddresses []string
	PodNIC       string
	// CNIForwardOption is iptables' option --append or --insert. It tells whether the CNI plugin accepts its pods'
	// packets after or before the owner's rules in the chain FORWARD.
	CNIForwardOption string
}
