package decode

import (
	"reflect"
	"slices"

	"gopkg.in/yaml.v3"
)

// NamedItem is implemented by the items of a list that a later file replaces entirely. The later file can keep an
// earlier item by listing an item that has only the key "name". packages.repositories is such a list, because an
// air-gapped environment must be able to remove the sources of its base file.
type NamedItem interface{ ItemName() string }

// isNamedList reports whether the value is a list whose items implement NamedItem.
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

// mergeNamedList returns the override list, with each name-only item replaced by the base item of that name. A name
// that is not in base is kept, so that decoding the merged text reports the item's missing keys.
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
