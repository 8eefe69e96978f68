package decode

import (
	"maps"
	"reflect"
	"slices"
	"strings"
)

// Keyed is an item of a list that is merged by key: a narrower item replaces the wider one with the same key, or is
// added.
type Keyed interface{ MergeKey() string }

// Merge lays narrow over wide and returns the result. Both are structs of one type made of this package's values.
// What narrow sets wins, the rest stays, and every value keeps the place where it was written. Neither argument is
// changed.
func Merge[T any](wide, narrow T) T {
	mergeStruct(reflect.ValueOf(&wide).Elem(), reflect.ValueOf(&narrow).Elem())
	return wide
}

func mergeStruct(wide, narrow reflect.Value) {
	if at := placeOf(narrow); at.Known() {
		setAt(wide, at)
	}
	for _, f := range orderedFields(wide.Type()) {
		w, n := wide.FieldByIndex(f.Index), narrow.FieldByIndex(f.Index)
		if n.IsZero() { // most of what a node could set is not set
			continue
		}
		merge(w, n)
	}
}

// merge lays a block or value over a wider one of the same type. Both are addressable.
func merge(wide, narrow reflect.Value) {
	w, ok := newValueView(wide)
	if !ok {
		mergeStruct(wide, narrow)
		return
	}
	n, _ := newValueView(narrow)
	switch {
	case !*n.set && (n.kind == kindScalar || n.kind == kindList):
		if n.at.Known() && !*w.set { // it could not be read, which does not count as missing
			wide.Set(narrow)
		}
	case !*n.set:
	case w.isKeyedList() && *w.set:
		*w.at = *n.at
		w.elements().Set(mergeItems(w.elements(), n.elements()))
	case n.kind == kindMap:
		*w.at, *w.set = *n.at, true
		w.elements().Set(mergeEntries(w.elements(), n.elements()))
	case n.kind == kindFree && *w.set:
		w.contents.(*Free).merge(*n.contents.(*Free))
	default:
		wide.Set(narrow)
	}
}

// mergeItems replaces the items that have the key of a narrower one.
func mergeItems(wide, narrow reflect.Value) reflect.Value {
	replaced := map[string]bool{}
	for i := range narrow.Len() {
		replaced[narrow.Index(i).Interface().(Keyed).MergeKey()] = true
	}
	merged := reflect.Zero(wide.Type())
	for i := range wide.Len() {
		if item := wide.Index(i); !replaced[item.Interface().(Keyed).MergeKey()] {
			merged = reflect.Append(merged, item)
		}
	}
	return reflect.AppendSlice(merged, narrow)
}

// mergeEntries merges the values of the keys that both maps have, and adds the keys that only the narrower one has.
func mergeEntries(wide, narrow reflect.Value) reflect.Value {
	merged, entries := reflect.AppendSlice(reflect.Zero(wide.Type()), wide), sliceElements(wide)
	for _, entry := range sliceElements(narrow) {
		both := slices.IndexFunc(entries, func(e reflect.Value) bool {
			return e.Field(entryKeyField).String() == entry.Field(entryKeyField).String()
		})
		if both < 0 {
			merged = reflect.Append(merged, entry)
			continue
		}
		merged.Index(both).Field(entryAtField).Set(entry.Field(entryAtField))
		merge(merged.Index(both).Field(entryValueField), entry.Field(entryValueField))
	}
	return merged
}

func (f *Free) merge(n Free) {
	// The result is a merge patch too, so a null of the narrower one stays, to remove what the document has.
	*f = Free{At: n.At, V: composePatches(f.V, n.V), Set: true, Keys: f.keysIn(n)}
}

// keysIn returns the places of the keys in n, and of those that only f has.
func (f *Free) keysIn(n Free) map[string]At {
	keys := maps.Clone(f.Keys)
	for path, at := range f.Keys {
		if inside, ok := strings.CutPrefix(path, f.Path); ok {
			keys[n.Path+inside] = at
		}
	}
	maps.Copy(keys, n.Keys)
	return keys
}

// whole is a part of a merge patch that replaces what a document has there instead of being merged with it. A merge
// patch cannot say that of a mapping, but composing two patches may need it.
type whole struct{ value any }

// composePatches returns one patch that does the same as first and then second.
func composePatches(first, second any) any {
	s, ok := second.(map[string]any)
	if !ok {
		return second
	}
	f, ok := first.(map[string]any)
	if !ok {
		return whole{Patch(Patch(nil, first), second)}
	}
	out := maps.Clone(f)
	for k, v := range s {
		if under, both := f[k]; both {
			v = composePatches(under, v)
		}
		out[k] = v
	}
	return out
}

// Patch applies a merge patch (RFC 7396) to a document of maps, slices and scalars, and returns the result; null
// removes a key. Neither argument is changed.
func Patch(document, patch any) any {
	if w, ok := patch.(whole); ok {
		return w.value
	}
	p, ok := patch.(map[string]any)
	if !ok {
		return patch
	}
	d, _ := document.(map[string]any)
	out := make(map[string]any, len(d)+len(p))
	maps.Copy(out, d)
	for k, v := range p {
		if v == nil {
			delete(out, k)
			continue
		}
		out[k] = Patch(out[k], v)
	}
	return out
}

// Lack is a required key that is written nowhere.
type Lack struct {
	// Key is the path of the key below the searched value.
	Key string
	// Instead is what to write.
	Instead string
}

// Missing finds the keys with required:"merged" that the merged value lacks. If a whole block is missing, only the
// block is reported.
func Missing[T any](merged T) (lacks []Lack) {
	w := walker{unset: true, visit: func(p Part) bool {
		if p.Tag.Get("required") != "merged" || p.At.Known() {
			return p.IsBlock()
		}
		path, key := "", ""
		for _, key = range p.Keys {
			path = JoinPath(path, key)
		}
		lacks = append(lacks, Lack{path, field{reflect.StructField{Tag: p.Tag}, key, ""}.ifMissing()})
		return false
	}}
	w.part(reflect.ValueOf(&merged).Elem(), nil, "")
	slices.SortFunc(lacks, func(a, b Lack) int { return strings.Compare(a.Key, b.Key) })
	return lacks
}

// Idle finds blocks, maps and lists of keyed items that are empty in narrow while wide has some. They look as if they
// removed something, and they do not.
func Idle[T any](wide, narrow T) []At {
	return idleFields(reflect.ValueOf(&wide).Elem(), reflect.ValueOf(&narrow).Elem())
}

func idleFields(wide, narrow reflect.Value) (found []At) {
	for _, f := range orderedFields(narrow.Type()) {
		found = append(found, idle(wide.FieldByIndex(f.Index), narrow.FieldByIndex(f.Index))...)
	}
	return found
}

func idle(wide, narrow reflect.Value) (found []At) {
	if narrow.IsZero() {
		return nil
	}
	if isBlockType(narrow.Type()) {
		found = idleFields(wide, narrow)
	}
	if at := placeOf(narrow); len(found) == 0 && at.Known() && holds(wide) && !holds(narrow) {
		found = []At{at}
	}
	return found
}

// placeOf returns the place of a block or value. It is unknown for a struct that is only inlined into others.
func placeOf(v reflect.Value) At {
	if at := v.FieldByName("At"); at.IsValid() {
		return at.Interface().(At)
	}
	return At{}
}

// holds reports whether the file sets a block or value.
func holds(v reflect.Value) (some bool) {
	w := walker{visit: func(p Part) bool {
		if of, whole := p.Value.(viewableValue); whole {
			some = some || of.view().holds()
			return false
		}
		return !some
	}}
	w.part(v, nil, "")
	return some
}

// holds reports whether the file sets a value. An empty map does not count, nor does an empty list of keyed items. A
// value that could not be read counts.
func (v valueView) holds() bool {
	if !v.at.Known() {
		return false
	}
	switch {
	case !*v.set:
		return true
	case v.kind == kindMap, v.isKeyedList():
		return v.elements().Len() > 0
	case v.kind == kindFree:
		patch, ok := v.contents.(*Free).V.(map[string]any)
		return !ok || len(patch) > 0
	default:
		return true
	}
}

// Follow follows keys into a merge patch. It returns the part of the path that it reached, and the value there. The part is
// shorter than the path if a value replaces everything below it, and empty if the patch changes nothing at the path.
func Follow(patch any, path []string) (reached []string, value any) {
	for i, key := range path {
		level, mapping := patch.(map[string]any)
		if !mapping {
			return path[:i], patch
		}
		inner, there := level[key]
		if !there {
			return nil, nil
		}
		patch = inner
	}
	return path, patch
}

// Inside returns the value below some keys of a document, or nil.
func Inside(document any, keys ...string) any {
	reached, value := Follow(document, keys)
	if len(reached) < len(keys) {
		return nil
	}
	return value
}
