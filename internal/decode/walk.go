package decode

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// Part is a block, a list, a map, a key of a map, or a value.
type Part struct {
	// At is where the part was written. It is unknown for a part that no file sets.
	At At
	// Keys lead from the root to the part, with [] for an item of a list. They are valid only during the visit.
	Keys []string
	// Tag is the tag of the field that has the part. Items of a list and values of a map have the tag of the list or
	// map.
	Tag reflect.StructTag
	// Value points to the part: a *Value, *List, *Map, *Free or a pointer to a block; for a key of a map it is a *string.
	Value any
}

// IsBlock reports whether the part is a struct with keys of its own.
func (p Part) IsBlock() bool { return isBlockType(reflect.TypeOf(p.Value).Elem()) }

// Scalar returns the value of a part that is a Value. For a Text it is the string.
func (p Part) Scalar() (value any, set bool) {
	of, ok := p.Value.(viewableValue)
	if !ok || of.view().kind != kindScalar {
		return nil, false
	}
	v := of.view()
	if text, ok := v.contents.(textParser); ok {
		return text.originalText(), *v.set
	}
	return reflect.ValueOf(v.contents).Elem().Interface(), *v.set
}

// Walk visits everything that is set in a value of this package's types, in the order of its type. root points to the
// value. Each part comes before its contents. If visit returns false, the contents are skipped.
func Walk(root any, visit func(Part) bool) {
	w := walker{visit: visit}
	w.part(reflect.ValueOf(root).Elem(), nil, "")
}

// WalkType visits every part that a value of type T can have, as if each list and map had one item.
func WalkType[T any](visit func(Part) bool) {
	w := walker{visit: visit, unset: true}
	w.part(reflect.ValueOf(new(T)).Elem(), nil, "")
}

// Keys returns a block's keys, sorted.
func Keys[T any]() []string { return slices.Sorted(maps.Keys(fieldsOf(reflect.TypeFor[T]()))) }

// PlaceOf returns where the value of a path of keys was written. root points to a block. The place is unknown if
// nothing was written.
func PlaceOf(root any, keys ...string) At {
	v := reflect.ValueOf(root).Elem()
	for _, key := range keys {
		v = v.FieldByIndex(fieldsOf(v.Type())[key].Index)
	}
	return placeOf(v)
}

type walker struct {
	visit func(Part) bool
	// unset is true if parts that are not set are visited too.
	unset bool
}

func (w walker) part(v reflect.Value, keys []string, tag reflect.StructTag) {
	if !w.unset && v.IsZero() {
		return
	}
	pointer := v.Addr().Interface()
	if !w.visit(Part{At: placeOf(v), Keys: keys, Tag: tag, Value: pointer}) {
		return
	}
	switch of, value := newValueView(v); {
	case !value:
		for _, f := range orderedFields(v.Type()) {
			w.part(v.FieldByIndex(f.Index), append(keys, f.key), f.Tag)
		}
	case of.kind == kindList:
		for _, item := range w.elements(of) {
			w.part(item, append(keys, "[]"), tag)
		}
	case of.kind == kindMap:
		for _, entry := range w.elements(of) {
			key := entry.Field(entryKeyField).Addr().Interface().(*string)
			w.visit(Part{At: placeOf(entry), Keys: append(keys, *key), Tag: tag, Value: key})
			w.part(entry.Field(entryValueField), append(keys, *key), tag)
		}
	}
}

// elements returns the items of a list or the entries of a map. There is at least one if unset parts are visited too.
func (w walker) elements(of valueView) []reflect.Value {
	slice := of.elements()
	if w.unset && slice.Len() == 0 {
		slice = reflect.MakeSlice(slice.Type(), 1, 1)
		if of.kind == kindMap {
			slice.Index(0).Field(entryKeyField).SetString("NAME")
		}
	}
	return sliceElements(slice)
}

// keyedField is a struct's field with its key.
type keyedField struct {
	reflect.StructField
	key string
}

var orderedByType sync.Map

// orderedFields returns the fields with a key, in the order of the source, with those of inlined structs.
func orderedFields(t reflect.Type) []keyedField {
	if known, ok := orderedByType.Load(t); ok {
		return known.([]keyedField)
	}
	var fields []keyedField
	for _, f := range reflect.VisibleFields(t) {
		if key, _, _ := strings.Cut(f.Tag.Get("yaml"), ","); key != "" {
			fields = append(fields, keyedField{f, key})
		}
	}
	orderedByType.Store(t, slices.Clip(fields))
	return fields
}
