package spec

import (
	"fmt"
	"net/netip"
	"strings"

	"muster/internal/decode"
)

// This file validates values that may include IPv6. Most are dual-stack pairs of the form "IPv4,IPv6".

const ipv4Expr = `([0-9]{1,3}\.){3}[0-9]{1,3}`

// newDualStackPattern returns the Pattern for an IPv4 value that may be followed by a comma and an IPv6 value. example
// is a sample IPv6 value, which replaces {ipv6} in the advice from validateV6.
func newDualStackPattern(expression string, validateV4, validateV6 func(string) (what, instead string), example string) Pattern {
	return Pattern{`^` + expression + `(,[0-9A-Fa-f:.]+(/[0-9]{1,3})?)?$`, func(text string) (what, instead string) {
		first, second, both := strings.Cut(text, ",")
		switch like := `use a value such as "{example},` + example + `"`; {
		case !both && strings.Count(first, ":") > 1:
			return "IPv6 alone is not supported", like
		case both && (strings.Contains(first, ":") || strings.Count(second, ":") < 2 || strings.ContainsAny(text[len(first)+1:], ", ")):
			return "a pair is one value of IPv4, a comma and one of IPv6, without spaces", like
		}
		if what, instead = validateV4(first); what != "" || !both {
			return what, instead
		}
		what, instead = validateV6(second)
		return what, strings.ReplaceAll(instead, "{ipv6}", example)
	}}
}

// validateReachableIPv6 checks for an IPv6 address that other machines can reach.
func validateReachableIPv6(text string) (what, instead string) {
	switch address, _ := netip.ParseAddr(text); {
	case !decode.IsIPv6(address):
		return fmt.Sprintf("%.50q is not an IPv6 address", text), "use one such as {ipv6}, without an interface and without /64"
	case !address.IsGlobalUnicast():
		return "pods and other networks cannot reach " + text, "use an address in the machines' network, such as {ipv6}"
	default:
		return "", ""
	}
}

// validateIPv6Gateway checks the IPv6 address of a router, which may be link-local.
func validateIPv6Gateway(text string) (what, instead string) {
	if address, _ := netip.ParseAddr(text); decode.IsIPv6(address) && address.IsLinkLocalUnicast() {
		return "", ""
	}
	return validateReachableIPv6(text)
}

// validateIPv6Network checks an IPv6 CIDR, which must have no host bits set.
func validateIPv6Network(text string) (what, instead string) {
	if network, err := netip.ParsePrefix(text); err != nil || !decode.IsIPv6(network.Addr()) || !network.Addr().IsGlobalUnicast() {
		return fmt.Sprintf("%.50q is not an IPv6 network for pods or services", text), "use one such as {ipv6}"
	}
	return validateNoHostBits(text)
}

// validateIPv6ServiceSubnet checks the IPv6 service subnet. kubeadm accepts at most 20 host bits, and needs at least
// 10 addresses.
func validateIPv6ServiceSubnet(text string) (what, instead string) {
	if network, _ := netip.ParsePrefix(text); network.IsValid() && (network.Bits() < 108 || network.Bits() > 124) {
		return fmt.Sprintf("a service network of /%d does not work", network.Bits()),
			"use a prefix length from 108 to 124, such as {ipv6}"
	}
	return validateIPv6Network(text)
}

// validateIPAddress checks a single IPv4 or IPv6 address.
func validateIPAddress(text string) (what, instead string) {
	switch address, _ := netip.ParseAddr(text); {
	case strings.Contains(text, ","):
		return "one address is expected here", "put each address in its own list entry"
	case strings.Count(text, ":") < 2:
		return validateIPv4(text)
	case !decode.IsIPv6(address):
		return fmt.Sprintf("%.50q is not an IPv6 address", text), "use one such as fd00:31::53, without brackets, port or interface"
	default:
		return "", ""
	}
}

// validateCIDR checks a single IPv4 or IPv6 network.
func validateCIDR(text string) (what, instead string) {
	if network, err := netip.ParsePrefix(text); err != nil || network.Addr().Is4In6() {
		return fmt.Sprintf("%.50q is not a network", text),
			"use a network such as 192.168.31.0/24 or fd00:31::/64, or 192.0.2.7/32 for a single address"
	}
	return validateNoHostBits(text)
}

// validateNoHostBits checks that a CIDR has no host bits set. The caller must have checked that the CIDR parses.
func validateNoHostBits(text string) (what, instead string) {
	if network, _ := netip.ParsePrefix(text); network != network.Masked() {
		return text + " has bits set after its prefix", "use " + network.Masked().String()
	}
	return "", ""
}
