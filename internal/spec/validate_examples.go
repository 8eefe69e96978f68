package spec

import (
	"net/netip"
	"slices"
)

var exampleClusterRules = []func(*validator){ruleExampleAddress}

// examples are the networks that no machine has, because they are reserved for texts (RFC 5737).
var examples = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24"), netip.MustParsePrefix("198.51.100.0/24"),
	netip.MustParsePrefix("203.0.113.0/24")}

// IsExampleAddress reports whether an address is one that no real machine has.
func IsExampleAddress(address netip.Addr) bool {
	return slices.ContainsFunc(examples, func(network netip.Prefix) bool { return network.Contains(address) })
}

// Rule: The addresses of nodes are not those of examples, such as in the spec that gen init writes (a notice).
func ruleExampleAddress(v *validator) {
	for _, n := range v.Spec.Nodes.Items {
		if IsExampleAddress(n.Address.V.Parsed) {
			v.noticef(n.Address.At, "write the addresses of your machines, and their network",
				"%s is an address for examples, fit only for gen up", n.Address.V)
			return
		}
	}
}
