package templates

// NodeAddressesScript returns the script that finds a machine's addresses of IPv4 and IPv6.
func NodeAddressesScript() []byte { return embedded("scripts/node-addresses.sh") }
