package decode

import (
	"maps"
	"reflect"
	"slices"
)

// Replacement is a value that Merge drops in favour of a narrower one.
type Replacement struct{ Lost, By At }

// Replacements returns the values of wide that Merge(wide, narrow) drops or changes.
func Replacements[T any](wide, narrow T) []Replacement {
	var found replacements
	found.merged(reflect.ValueOf(&wide).Elem(), reflect.ValueOf(&narrow).Elem())
	return found
}

type replacements []Replacement

func (r *replacements) add(lost, by At) { *r = append(*r, Replacement{lost, by}) }

// merged follows the cases of merge.
func (r *replacements) merged(wide, narrow reflect.Value) {
	if wide.IsZero() || narrow.IsZero() {
		return
	}
	w, isValue := viewOf(wide)
	n, _ := viewOf(narrow)
	switch {
	case !isValue:
		for _, f := range orderedFields(wide.Type()) {
			r.merged(wide.FieldByIndex(f.Index), narrow.FieldByIndex(f.Index))
		}
	case w.keyed():
		key := func(item reflect.Value) string { return item.Interface().(Keyed).MergeKey() }
		eachPair(w, n, key, r.replacedItem)
	case w.kind == table:
		key := func(entry reflect.Value) string { return entry.Field(entryKey).String() }
		eachPair(w, n, key, func(wide, narrow reflect.Value) { r.merged(wide.Field(entryValue), narrow.Field(entryValue)) })
	case w.kind == free:
		r.patched(*w.contents.(*Free), *n.contents.(*Free))
	case !sameContents(wide, narrow):
		r.add(*w.at, *n.at)
	}
}

// eachPair visits the elements of two lists or maps that have the same key.
func eachPair(wide, narrow view, key func(reflect.Value) string, visit func(wide, narrow reflect.Value)) {
	byKey := map[string]reflect.Value{}
	for _, element := range elementsOf(narrow.elements()) {
		byKey[key(element)] = element
	}
	for _, element := range elementsOf(wide.elements()) {
		if other, found := byKey[key(element)]; found {
			visit(element, other)
		}
	}
}

// replacedItem compares the fields of an item with those of the item that replaces it as a whole.
func (r *replacements) replacedItem(wide, narrow reflect.Value) {
	for _, f := range orderedFields(wide.Type()) {
		w, n := wide.FieldByIndex(f.Index), narrow.FieldByIndex(f.Index)
		v, isValue := viewOf(n)
		switch {
		case sameContents(w, n):
		case !w.IsZero():
			r.add(placeOf(w), placeOf(n).Or(placeOf(narrow)))
		case isValue && v.kind == list: // as when a user's last SSH key was removed
			r.add(placeOf(wide), placeOf(n))
		}
	}
}

func (r *replacements) patched(wide, narrow Free) {
	w, wideIsMapping := wide.V.(map[string]any)
	n, narrowIsMapping := narrow.V.(map[string]any)
	if !wideIsMapping || !narrowIsMapping {
		if !reflect.DeepEqual(wide.V, narrow.V) {
			r.add(wide.At, narrow.At)
		}
		return
	}
	for _, key := range slices.Sorted(maps.Keys(w)) {
		if _, found := n[key]; found {
			r.patched(wide.Below(key), narrow.Below(key))
		}
	}
}

// sameContents compares two blocks or values without their places.
func sameContents(a, b reflect.Value) bool { return reflect.DeepEqual(contentsOf(a), contentsOf(b)) }

func contentsOf(v reflect.Value) (all []any) {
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
