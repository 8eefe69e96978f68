package decode

import (
	"maps"
	"reflect"
	"slices"
)

// Replacement holds the position of a base value that Merge drops, and the position of the value that overrides it.
type Replacement struct{ Lost, By At }

// FindReplacements returns the values of base that Merge(base, override) drops or changes.
func FindReplacements[T any](base, override T) []Replacement {
	var found replacementList
	found.addFromMerge(reflect.ValueOf(&base).Elem(), reflect.ValueOf(&override).Elem())
	return found
}

type replacementList []Replacement

func (r *replacementList) add(lost, by At) { *r = append(*r, Replacement{lost, by}) }

// addFromMerge records the values of base that the function merge would replace. Its cases mirror the cases in merge.
func (r *replacementList) addFromMerge(base, override reflect.Value) {
	if base.IsZero() || override.IsZero() {
		return
	}
	w, isValue := newValueView(base)
	n, _ := newValueView(override)
	switch {
	case !isValue:
		for _, f := range orderedFields(base.Type()) {
			r.addFromMerge(base.FieldByIndex(f.Index), override.FieldByIndex(f.Index))
		}
	case w.isKeyedList():
		key := func(item reflect.Value) string { return item.Interface().(Keyed).MergeKey() }
		forEachMatchingPair(w, n, key, r.addFromReplacedItem)
	case w.kind == kindMap:
		key := func(entry reflect.Value) string { return entry.Field(entryKeyField).String() }
		forEachMatchingPair(w, n, key, func(base, override reflect.Value) {
			r.addFromMerge(base.Field(entryValueField), override.Field(entryValueField))
		})
	case w.kind == kindFree:
		r.addFromPatch(*w.contents.(*Free), *n.contents.(*Free))
	case !hasSameContents(base, override):
		r.add(*w.at, *n.at)
	}
}

// forEachMatchingPair calls visit for each element of base and the element of override that has the same key.
func forEachMatchingPair(base, override valueView, key func(reflect.Value) string, visit func(base, override reflect.Value)) {
	byKey := map[string]reflect.Value{}
	for _, element := range sliceElements(override.elements()) {
		byKey[key(element)] = element
	}
	for _, element := range sliceElements(base.elements()) {
		if other, found := byKey[key(element)]; found {
			visit(element, other)
		}
	}
}

// addFromReplacedItem records the fields that differ between a list item and the item that replaces it entirely.
func (r *replacementList) addFromReplacedItem(base, override reflect.Value) {
	for _, f := range orderedFields(base.Type()) {
		w, n := base.FieldByIndex(f.Index), override.FieldByIndex(f.Index)
		v, isValue := newValueView(n)
		switch {
		case hasSameContents(w, n):
		case !w.IsZero():
			r.add(placeOf(w), placeOf(n).Or(placeOf(override)))
		case isValue && v.kind == kindList: // For example, a user's last SSH key was removed from base.
			r.add(placeOf(base), placeOf(n))
		}
	}
}

func (r *replacementList) addFromPatch(base, override Free) {
	w, baseIsMapping := base.V.(map[string]any)
	n, overrideIsMapping := override.V.(map[string]any)
	if !baseIsMapping || !overrideIsMapping {
		if !reflect.DeepEqual(base.V, override.V) {
			r.add(base.At, override.At)
		}
		return
	}
	for _, key := range slices.Sorted(maps.Keys(w)) {
		if _, found := n[key]; found {
			r.addFromPatch(base.Below(key), override.Below(key))
		}
	}
}

// hasSameContents reports whether two blocks or values are equal, ignoring their positions in the file.
func hasSameContents(a, b reflect.Value) bool {
	return reflect.DeepEqual(flattenContents(a), flattenContents(b))
}

func flattenContents(v reflect.Value) (all []any) {
	w := walker{visit: func(p Part) bool {
		value, _ := p.Scalar()
		if free, isFree := p.Value.(*Free); isFree {
			value = free.V
		}
		all = append(all, slices.Clone(p.Keys), value)
		return true
	}}
	w.part(v, nil, "")
	return all
}
