package spec

import (
	"iter"
	"maps"
	"net/netip"
	"slices"
	"time"

	"muster/internal/decode"
)

// The types of the values in a spec. Each value keeps its place in the file.
type (
	// At is a place in the spec.
	At = decode.At
	// Value is one scalar.
	Value[T any] = decode.Value[T]
	// Address is the text of an IPv4 address.
	Address = decode.Text[netip.Addr]
	// Prefix is the text of an IPv4 network, or of an address with its prefix length.
	Prefix = decode.Text[netip.Prefix]
	// Duration is a text such as 1m30s.
	Duration = decode.Text[time.Duration]
	// Moment is a text such as 2027-12-31T00:00:00Z.
	Moment = decode.Text[time.Time]
	// List is a sequence.
	List[T any] = decode.List[T]
	// Map is a mapping whose keys the user chooses.
	Map[T any] = decode.Map[T]
	// Entry is one key of a Map with its value.
	Entry[T any] = decode.Entry[T]
	// Free is a part whose keys are defined by another project.
	Free = decode.Free
)

// InOrder yields the keys and values of a mapping inside a free part, sorted by key. It yields nothing if anything else is there.
func InOrder(part any, keys ...string) iter.Seq2[string, any] {
	return func(yield func(string, any) bool) {
		mapping, _ := decode.Inside(part, keys...).(map[string]any)
		for _, key := range slices.Sorted(maps.Keys(mapping)) {
			if !yield(key, mapping[key]) {
				return
			}
		}
	}
}
