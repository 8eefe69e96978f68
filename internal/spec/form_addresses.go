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

// This file has the forms of addresses, and of the names of network cards. Each function returns why a text does not have the
// form, and what to write. It returns nothing for a text that is right.

// parseIPv4Only reads an address or a network of IPv4, and refuses a pair.
func parseIPv4Only[T any](text string) decode.Text[T] {
	parsed := decode.Parse[T](text)
	if len(parsed.Parts()) > 1 {
		return decode.Text[T]{Err: decode.ErrOnlyIPv4}
	}
	return parsed
}

// validateIPv4 is for an IPv4 address without a prefix length.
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

// validateReachableIPv4 is for an IPv4 address that other machines can reach.
func validateReachableIPv4(text string) (what, instead string) {
	if address := parseIPv4Only[netip.Addr](text).Parsed; address.IsValid() && !isReachableIPv4(address) {
		return "other machines cannot reach " + text, "use an IP address that other machines can reach"
	}
	return validateIPv4(text)
}

func isReachableIPv4(a netip.Addr) bool {
	return a.IsGlobalUnicast() && !netip.PrefixFrom(netip.AddrFrom4([4]byte{240}), 4).Contains(a) && a.As4()[0] != 0
}

// validateNetmask is for a netmask: ones followed by zeros.
func validateNetmask(text string) (what, instead string) {
	mask := parseIPv4Only[netip.Addr](text)
	if mask.Err != nil {
		return mask.Err.Error(), "use a value such as {example}"
	}
	if _, ok := maskBits(mask.Parsed); ok {
		return "", ""
	}
	var masks []string // the most common ones first, because the first of the nearest is taken
	for _, length := range []int{24, 16, 8, 23, 22, 21, 20, 25, 26, 27, 28, 29, 30, 19, 18, 17, 15, 14, 13, 12, 11, 10, 9, 31, 32} {
		masks = append(masks, net.IP(net.CIDRMask(length, 32)).String())
	}
	near := slices.MinFunc(masks, func(a, b string) int { return problem.Distance(text, a) - problem.Distance(text, b) })
	return text + " is not a netmask: its bits are not ones followed by zeros", "did you mean " + near + "?"
}

// validateIPv4Prefix is for an IPv4 address with its prefix length.
func validateIPv4Prefix(text string) (what, instead string) {
	if err := parseIPv4Only[netip.Prefix](text).Err; err != nil {
		return err.Error(), "use an IP address with its prefix length, such as {example}"
	}
	return "", ""
}

// validateIPv4Network is for an IPv4 network, which has no bits after its prefix.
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

// validateIPv4ServiceSubnet is for the network of services. The API server accepts at most 20 bits of addresses, and kubeadm uses the
// tenth address for DNS.
func validateIPv4ServiceSubnet(text string) (what, instead string) {
	network := parseIPv4Only[netip.Prefix](text).Parsed
	if length := network.Bits(); network.IsValid() && (length < 12 || length > 28) {
		return fmt.Sprintf("a service network of /%d does not work", length), "use a prefix length from 12 to 28, such as {example}"
	}
	return validateIPv4Network(text)
}

// validateRouteDestination is for the destination of a route.
func validateRouteDestination(text string) (what, instead string) {
	if isDefaultRoute(text) {
		return "", ""
	}
	what, instead = validateIPv4Network(text)
	return what, strings.Replace(instead, "use a network", "use default, or a network", 1)
}

// isDefaultRoute reports whether a destination means all networks.
func isDefaultRoute(to string) bool { return to == "default" || to == "0.0.0.0/0" }

// validateMAC is for the hardware address of a single interface.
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

// anyMACFormatPattern matches a hardware address as Linux, Windows, Cisco and hypervisors write it.
var anyMACFormatPattern = regexp.MustCompile(`^[0-9A-Fa-f]{2}([:-]?[0-9A-Fa-f]{2}){5}$|^[0-9A-Fa-f]{4}(\.[0-9A-Fa-f]{4}){2}$`)

// interfaceNameAdvice is the advice for a name that Linux refuses.
const interfaceNameAdvice = "use the name that ip link shows, such as ens33"

// validatePrimaryNICName is for network.interface.
func validatePrimaryNICName(name string) (what, instead string) {
	return validateInterfaceName(name, "remove it, and set the node's mac")
}

// validateLinkName is for the names of other cards, VLANs and bonds.
func validateLinkName(name string) (what, instead string) {
	return validateInterfaceName(name, "use a name such as lan1, and set ethernets: {lan1: {match: {macaddress: ...}}} in network")
}

// validateInterfaceName is for the name of a network interface, in Linux and in all files that muster writes. byMAC is the advice
// for a hardware address.
func validateInterfaceName(name, byMAC string) (what, instead string) {
	switch {
	case anyMACFormatPattern.MatchString(name):
		return name + " is a NIC's MAC address, and not its name", byMAC
	case strings.Trim(name, "0123456789.") == "" || !interfaceNamePattern.MatchString(name):
		return fmt.Sprintf("%.70q is not an interface name", name), // systemd refuses names without letters
			"use at most 15 characters, such as {example}: what ip link shows before any @ or colon"
	default:
		return "", ""
	}
}

// Limits for the life of a token. Bootstrap tokens are not made for more than a day. One that lives for 0 never expires.
const (
	maxTokenTTL = 24 * time.Hour
	minTokenTTL = time.Minute
)

// validateTokenTTL is for the life of a token, as a Go duration.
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

// validateFirewallPort is for PORT/PROTOCOL or FIRST-LAST/PROTOCOL.
func validateFirewallPort(text string) (what, instead string) {
	parts := firewallPortPattern.FindStringSubmatch(text)
	if parts == nil {
		return fmt.Sprintf("%.40q is not a port of the firewall", text), "use a value such as 9100/tcp or 8000-8100/udp"
	}
	first, _ := strconv.Atoi(parts[1]) // they are digits
	last, _ := strconv.Atoi(parts[3])
	if first < 1 || max(first, last) > 65535 || (parts[3] != "" && last < first) {
		return "there are no ports " + text, "use ports from 1 to 65535, the smaller one first"
	}
	return "", ""
}

// validateRFC3339Time is for a time in the format of RFC 3339.
func validateRFC3339Time(text string) (what, instead string) {
	if _, err := time.Parse(time.RFC3339, text); err != nil {
		return fmt.Sprintf("%q is not a time in RFC 3339", text), "use a value such as 2027-12-31T00:00:00Z, in quotes"
	}
	return "", ""
}
