package templates

// NodeAddressesScript returns the script that detects a machine's IPv4 and IPv6 addresses.
func NodeAddressesScript() []byte { return embedded("scripts/node-addresses.sh") }
