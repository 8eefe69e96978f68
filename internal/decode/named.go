package decode

import (
	"reflect"
	"slices"

	"gopkg.in/yaml.v3"
)

// NamedItem is an item of a list that a later file replaces as a whole. In that file's list, an item with nothing but the
// key "name" stands for the earlier item of this name.
type NamedItem interface{ ItemName() string }

// isNamedList reports whether the value is a list whose items are Named.
func (v valueView) isNamedList() bool {
	return v.kind == kindList && v.elements().Type().Elem().Implements(reflect.TypeFor[NamedItem]())
}

func hasNamedItems(list reflect.Type) bool {
	v, ok := newValueView(reflect.New(list).Elem())
	return ok && v.isNamedList()
}

func hasOnlyName(item *yaml.Node) bool {
	return item.Kind == yaml.MappingNode && len(item.Content) == 2 && item.Content[0].Value == "name"
}

// mergeNamedList returns the later list, with the earlier items in place of their names. A name that the earlier list lacks
// stays, so the merged text reports the keys that it is missing.
func (o *overlayMerger) mergeNamedList(base, override *yaml.Node) *yaml.Node {
	merged := o.newNodeLike(override, override)
	for _, item := range override.Content {
		i := slices.IndexFunc(base.Content, func(earlier *yaml.Node) bool {
			name := findKeyValuePair(earlier, "name")
			return hasOnlyName(item) && name != nil && name[1].Value == item.Content[1].Value
		})
		if i >= 0 {
			item = base.Content[i]
		}
		merged.Content = append(merged.Content, item)
	}
	for _, earlier := range base.Content {
		if !slices.ContainsFunc(merged.Content, func(item *yaml.Node) bool { return hasSameValue(earlier, item) }) {
			o.recordLostValue(earlier, override)
		}
	}
	return merged
}
