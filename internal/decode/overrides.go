package decode

import (
	"slices"

	"gopkg.in/yaml.v3"
)

// Override is a value that has no effect, because a later file replaces or removes it.
type Override struct{ Lost, By Origin }

// recordOverrides records the values in base that are lost when override replaces base.
func (o *overlayMerger) recordOverrides(base, override *yaml.Node) {
	if hasSameValue(base, override) {
		return
	}
	if base.Kind != yaml.MappingNode || override.Kind != yaml.MappingNode || isItemRemoval(override) {
		o.recordLostValue(base, override)
		return
	}
	for key, value := range MappingEntries(base) {
		if over := findKeyValuePair(override, key.Value); over != nil {
			o.recordOverrides(value, over[1])
		} else {
			o.recordLostValue(value, override)
		}
	}
	for key, value := range MappingEntries(override) {
		// For example, a user's last SSH key was removed from base.
		if value.Kind == yaml.SequenceNode && findKeyValuePair(base, key.Value) == nil {
			o.recordLostValue(base, value)
		}
	}
}

// recordLostValue records one Override for each file that contributed to the lost value.
func (o *overlayMerger) recordLostValue(lost, by *yaml.Node) {
	noted := map[string]bool{}
	walkNodes(lost, "", func(n *yaml.Node, _ string) {
		if origin := o.origins[n]; !noted[origin.File] {
			noted[origin.File] = true
			o.overrides = append(o.overrides, Override{origin, o.origins[by]})
		}
	})
}

// hasSameValue reports whether two nodes are equal, ignoring layout and key order.
func hasSameValue(a, b *yaml.Node) bool {
	if a.Kind != b.Kind || a.Value != b.Value || len(a.Content) != len(b.Content) {
		return false
	}
	if a.Kind != yaml.MappingNode {
		return slices.EqualFunc(a.Content, b.Content, hasSameValue)
	}
	for key, value := range MappingEntries(a) {
		if other := findKeyValuePair(b, key.Value); other == nil || !hasSameValue(value, other[1]) {
			return false
		}
	}
	return true
}
