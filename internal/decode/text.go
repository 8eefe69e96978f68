package decode

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"
)

// Text is a string with a meaning, such as a duration. It is parsed once, and prints as it was written.
//
// An address or a network may be a pair, as kubeadm writes it: IPv4, a comma, and IPv6. Parsed and String are then the
// IPv4 part, so that code stays with IPv4 unless it asks for more.
type Text[T any] struct {
	// Parsed is the zero value if Err says why the string is no T.
	Parsed T
	// IPv6 is the second part of a pair, and the zero value for all other texts.
	IPv6        T
	Err         error
	text        string
	isDualStack bool
}

// Parse reads a Text from a string.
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

// textParser is a *Text.
type textParser interface {
	parse(text string)
	written() string
}

func (t *Text[T]) parse(text string) { *t = Parse[T](text) }

func (t *Text[T]) written() string { return t.text }

// String is the text as it was written, or the IPv4 part of a pair.
func (t Text[T]) String() string { return t.Parts()[0] }

// Parts returns the two parts of a pair, with IPv6 in its shortest form. Any other text has one part.
func (t Text[T]) Parts() []string {
	if !t.isDualStack {
		return []string{t.text}
	}
	first, _, _ := strings.Cut(t.text, ",")
	return []string{first, fmt.Sprint(t.IPv6)}
}

// CommaSeparated returns all parts with a comma between them, as Kubernetes' programs read them.
func (t Text[T]) CommaSeparated() string { return strings.Join(t.Parts(), ",") }

// IsIPv6 reports whether an address is of IPv6 in the form that all programs read: without a zone, and not IPv4 inside IPv6.
func IsIPv6(a netip.Addr) bool { return a.Is6() && !a.Is4In6() && a.Zone() == "" }

// ErrOnlyIPv4 is the mistake of a text with IPv6 where there is no place for it.
var ErrOnlyIPv4 = errors.New("only IPv4 is supported here")

// parseIPv4 reads an IPv4 address. The error tells what is wrong with it, without the text itself.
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

// hasMultipleColons tells IPv6 from an address with a port.
func hasMultipleColons(text string) bool { return strings.Count(text, ":") > 1 }

// parseIPv4Prefix reads an IPv4 address with its prefix length, 1 to 32.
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
