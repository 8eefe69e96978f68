package decode

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"
)

// Text is a string together with its parsed value, such as a duration. It is parsed once, and prints in its original
// spelling.
//
// An IP address or CIDR may be a dual-stack pair in kubeadm's format, "IPv4,IPv6". Parsed and String then hold only
// the IPv4 part, so code must ask for the IPv6 part explicitly.
type Text[T any] struct {
	// Parsed is the parsed value. It is the zero value if Err is set.
	Parsed T
	// IPv6 is the IPv6 part of a dual-stack pair, and the zero value otherwise.
	IPv6        T
	Err         error
	text        string
	isDualStack bool
}

// Parse parses a string as an IP address, CIDR, duration or time, depending on T. A parse error is stored in Err.
func Parse[T any](text string) Text[T] {
	t := Text[T]{text: text}
	first, second, _ := strings.Cut(text, ",")
	switch parsed := any(&t.Parsed).(type) {
	case *netip.Addr:
		four, wrong := parseIPv4(first)
		if six, err := netip.ParseAddr(second); wrong == nil && err == nil && IsIPv6(six) {
			*parsed = four
			t.IPv6 = any(six).(T)
			t.isDualStack = true
		} else {
			*parsed, t.Err = parseIPv4(text)
		}
	case *netip.Prefix:
		four, wrong := parseIPv4Prefix(first)
		if six, err := netip.ParsePrefix(second); wrong == nil && err == nil && IsIPv6(six.Addr()) {
			*parsed = four
			t.IPv6 = any(six).(T)
			t.isDualStack = true
		} else {
			*parsed, t.Err = parseIPv4Prefix(text)
		}
	case *time.Duration:
		*parsed, t.Err = time.ParseDuration(text)
	case *time.Time:
		*parsed, t.Err = time.Parse(time.RFC3339, text)
	default:
		panic(fmt.Sprintf("no text stands for a %T", t.Parsed))
	}
	return t
}

// textParser is implemented by *Text[T] for every T.
type textParser interface {
	parse(text string)
	originalText() string
}

func (t *Text[T]) parse(text string) { *t = Parse[T](text) }

func (t *Text[T]) originalText() string { return t.text }

// String returns the original string, or the IPv4 part of a dual-stack pair.
func (t Text[T]) String() string { return t.Parts()[0] }

// Parts returns the IPv4 and IPv6 parts of a dual-stack pair, with IPv6 in its shortest form. Any other value has one
// part.
func (t Text[T]) Parts() []string {
	if !t.isDualStack {
		return []string{t.text}
	}
	first, _, _ := strings.Cut(t.text, ",")
	return []string{first, fmt.Sprint(t.IPv6)}
}

// CommaSeparated joins the IPv4 and IPv6 parts with a comma, as Kubernetes components expect.
func (t Text[T]) CommaSeparated() string { return strings.Join(t.Parts(), ",") }

// IsIPv6 reports whether an address is plain IPv6, which all programs accept: it has no zone, and is not IPv4-mapped.
func IsIPv6(a netip.Addr) bool { return a.Is6() && !a.Is4In6() && a.Zone() == "" }

// ErrOnlyIPv4 is the error for an IPv6 value in a field that supports only IPv4.
var ErrOnlyIPv4 = errors.New("only IPv4 is supported here")

// parseIPv4 parses an IPv4 address. Its errors are worded for users.
func parseIPv4(text string) (netip.Addr, error) {
	address, err := netip.ParseAddr(text)
	switch {
	case err == nil && address.Is4():
		return address, nil
	case err == nil || hasMultipleColons(text):
		return netip.Addr{}, ErrOnlyIPv4
	case strings.Contains(text, "/"):
		return netip.Addr{}, fmt.Errorf("an address is expected here, without a prefix length")
	default:
		return netip.Addr{}, fmt.Errorf("%.40q is not an IPv4 address", text)
	}
}

// hasMultipleColons distinguishes an IPv6 address from an IPv4 address with a port.
func hasMultipleColons(text string) bool { return strings.Count(text, ":") > 1 }

// parseIPv4Prefix parses an IPv4 address with a prefix length from 1 to 32.
func parseIPv4Prefix(text string) (netip.Prefix, error) {
	prefix, err := netip.ParsePrefix(text)
	switch {
	case err == nil && !prefix.Addr().Is4(), hasMultipleColons(text):
		return netip.Prefix{}, ErrOnlyIPv4
	case strings.Contains(text, ","):
		return netip.Prefix{}, fmt.Errorf("one network is expected here, not several")
	case err != nil && !strings.Contains(text, "/"):
		return netip.Prefix{}, fmt.Errorf("%.40q has no prefix length", text)
	case err != nil || prefix.Bits() == 0:
		return netip.Prefix{}, fmt.Errorf("%.40q is not an IPv4 network", text)
	default:
		return prefix, nil
	}
}
