package spec

import (
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"muster/internal/base/problem"
	"muster/internal/decode"
)

// This file validates IP addresses, MAC addresses and NIC names. Each validate function returns an error message and
// advice, or empty strings if the text is valid.

// parseIPv4Only parses an IPv4 address or CIDR, and rejects a dual-stack pair.
func parseIPv4Only[T any](text string) decode.Text[T] {
	parsed := decode.Parse[T](text)
	if len(parsed.Parts()) > 1 {
		return decode.Text[T]{Err: decode.ErrOnlyIPv4}
	}
	return parsed
}

// validateIPv4 checks an IPv4 address without a prefix length.
func validateIPv4(text string) (what, instead string) {
	err := parseIPv4Only[netip.Addr](text).Err
	if err == nil {
		return "", ""
	}
	if plain, _, cut := strings.Cut(text, "/"); cut && ipv4Like(plain) {
		return err.Error(), "use " + plain + "; the prefix length is network.prefixLength"
	}
	return err.Error(), "use an IPv4 address such as {example}"
}

// validateReachableIPv4 checks for an IPv4 address that other machines can reach.
func validateReachableIPv4(text string) (what, instead string) {
	if address := parseIPv4Only[netip.Addr](text).Parsed; address.IsValid() && !isReachableIPv4(address) {
		return "other machines cannot reach " + text, "use an IP address that other machines can reach"
	}
	return validateIPv4(text)
}

func isReachableIPv4(a netip.Addr) bool {
	return a.IsGlobalUnicast() && !netip.PrefixFrom(netip.AddrFrom4([4]byte{240}), 4).Contains(a) && a.As4()[0] != 0
}

// validateNetmask checks a dotted netmask, whose bits must be ones followed by zeros.
func validateNetmask(text string) (what, instead string) {
	mask := parseIPv4Only[netip.Addr](text)
	if mask.Err != nil {
		return mask.Err.Error(), "use a value such as {example}"
	}
	if _, ok := maskBits(mask.Parsed); ok {
		return "", ""
	}
	var masks []string // The most common masks come first, so that they win a tie for the closest match.
	for _, length := range []int{24, 16, 8, 23, 22, 21, 20, 25, 26, 27, 28, 29, 30, 19, 18, 17, 15, 14, 13, 12, 11, 10, 9, 31, 32} {
		masks = append(masks, net.IP(net.CIDRMask(length, 32)).String())
	}
	near := slices.MinFunc(masks, func(a, b string) int { return problem.Distance(text, a) - problem.Distance(text, b) })
	return text + " is not a netmask: its bits are not ones followed by zeros", "did you mean " + near + "?"
}

// validateIPv4Prefix checks an IPv4 address with a prefix length.
func validateIPv4Prefix(text string) (what, instead string) {
	if err := parseIPv4Only[netip.Prefix](text).Err; err != nil {
		return err.Error(), "use an IP address with its prefix length, such as {example}"
	}
	return "", ""
}

// validateIPv4Network checks an IPv4 CIDR, which must have no host bits set.
func validateIPv4Network(text string) (what, instead string) {
	network := parseIPv4Only[netip.Prefix](text)
	if network.Err != nil {
		return network.Err.Error(), "use a network such as {example}"
	}
	if masked := network.Parsed.Masked(); masked != network.Parsed {
		return text + " has bits set after its prefix", "use " + masked.String()
	}
	return "", ""
}

// validateIPv4ServiceSubnet checks the IPv4 service subnet. The API server accepts at most 20 host bits, and kubeadm
// uses the tenth address for DNS.
func validateIPv4ServiceSubnet(text string) (what, instead string) {
	network := parseIPv4Only[netip.Prefix](text).Parsed
	if length := network.Bits(); network.IsValid() && (length < 12 || length > 28) {
		return fmt.Sprintf("a service network of /%d does not work", length), "use a prefix length from 12 to 28, such as {example}"
	}
	return validateIPv4Network(text)
}

// validateRouteDestination checks the destination of a route: "default" or an IPv4 CIDR.
func validateRouteDestination(text string) (what, instead string) {
	if isDefaultRoute(text) {
		return "", ""
	}
	what, instead = validateIPv4Network(text)
	return what, strings.Replace(instead, "use a network", "use default, or a network", 1)
}

func isDefaultRoute(to string) bool { return to == "default" || to == "0.0.0.0/0" }

// validateMAC checks for a unicast MAC address that is not all zeros.
func validateMAC(text string) (what, instead string) {
	parsed, err := net.ParseMAC(text)
	switch {
	case err != nil || len(parsed) != 6:
		return fmt.Sprintf("%q is not a MAC address", text), "use a value such as {example}"
	case parsed[0]&1 == 1:
		return text + " is a multicast address", "use the interface's own MAC address, whose first byte is even"
	case slices.Equal(parsed, make(net.HardwareAddr, 6)):
		return "no interface has the address " + text, "use the interface's own MAC address, or remove the field"
	default:
		return "", ""
	}
}

var interfaceNamePattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,14}$`)

// anyMACFormatPattern matches a MAC address in the notations of Linux, Windows, Cisco and hypervisors.
var anyMACFormatPattern = regexp.MustCompile(`^[0-9A-Fa-f]{2}([:-]?[0-9A-Fa-f]{2}){5}$|^[0-9A-Fa-f]{4}(\.[0-9A-Fa-f]{4}){2}$`)

// interfaceNameAdvice is the advice for an interface name that Linux rejects.
const interfaceNameAdvice = "use the name that ip link shows, such as ens33"

// validatePrimaryNICName checks the value of network.interface.
func validatePrimaryNICName(name string) (what, instead string) {
	return validateInterfaceName(name, "remove it, and set the node's mac")
}

// validateLinkName checks the name of a secondary NIC, VLAN or bond.
func validateLinkName(name string) (what, instead string) {
	return validateInterfaceName(name, "use a name such as lan1, and set ethernets: {lan1: {match: {macaddress: ...}}} in network")
}

// validateInterfaceName checks that an interface name is valid in Linux and in all files that Muster writes. byMAC is
// the advice to return if the name is really a MAC address.
func validateInterfaceName(name, byMAC string) (what, instead string) {
	switch {
	case anyMACFormatPattern.MatchString(name):
		return name + " is a NIC's MAC address, and not its name", byMAC
	case strings.Trim(name, "0123456789.") == "" || !interfaceNamePattern.MatchString(name):
		return fmt.Sprintf("%.70q is not an interface name", name), // systemd rejects names without letters
			"use at most 15 characters, such as {example}: what ip link shows before any @ or colon"
	default:
		return "", ""
	}
}

// Limits for the lifetime of a bootstrap token. Such tokens are not meant to last more than a day, and a token with a
// TTL of 0 would never expire.
const (
	maxTokenTTL = 24 * time.Hour
	minTokenTTL = time.Minute
)

// validateTokenTTL checks the lifetime of a bootstrap token, given as a Go duration.
func validateTokenTTL(text string) (what, instead string) {
	instead = "use 1m to 24h, such as {example}"
	switch life, err := time.ParseDuration(text); {
	case err != nil:
		return fmt.Sprintf("%.40q is not a duration", text), instead
	case life < minTokenTTL || life > maxTokenTTL:
		return "a token cannot live for " + text, instead
	default:
		return "", ""
	}
}

var firewallPortPattern = regexp.MustCompile(`^([0-9]{1,5})(-([0-9]{1,5}))?/(tcp|udp|sctp|dccp)$`)

// validateFirewallPort checks for PORT/PROTOCOL or FIRST-LAST/PROTOCOL.
func validateFirewallPort(text string) (what, instead string) {
	parts := firewallPortPattern.FindStringSubmatch(text)
	if parts == nil {
		return fmt.Sprintf("%.40q is not a port of the firewall", text), "use a value such as 9100/tcp or 8000-8100/udp"
	}
	first, _ := strconv.Atoi(parts[1]) // the pattern matches only digits
	last, _ := strconv.Atoi(parts[3])
	if first < 1 || max(first, last) > 65535 || (parts[3] != "" && last < first) {
		return "there are no ports " + text, "use ports from 1 to 65535, the smaller one first"
	}
	return "", ""
}

func validateRFC3339Time(text string) (what, instead string) {
	if _, err := time.Parse(time.RFC3339, text); err != nil {
		return fmt.Sprintf("%q is not a time in RFC 3339", text), "use a value such as 2027-12-31T00:00:00Z, in quotes"
	}
	return "", ""
}
