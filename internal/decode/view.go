package decode

import (
	"reflect"

	"gopkg.in/yaml.v3"
)

// viewableValue is implemented by *Value, *List, *Map and *Free. The compiler instantiates generic methods for each
// type argument in each importing package. To limit that cost, the decoding and merging code is not generic and works
// on a valueView.
type viewableValue interface{ view() valueView }

// valueView gives non-generic code access to a Value, List, Map or Free.
type valueView struct {
	kind valueKind
	at   *At
	set  *bool
	// contents points to the scalar, to the slice of items or entries, or to the Free itself.
	contents any
	// indent is set only for scalars.
	indent *int
}

type valueKind int

const (
	kindScalar valueKind = iota
	kindList
	kindMap
	kindFree
)

func (v *Value[T]) view() valueView { return valueView{kindScalar, &v.At, &v.Set, &v.V, &v.Indent} }
func (l *List[T]) view() valueView {
	return valueView{kind: kindList, at: &l.At, set: &l.Set, contents: &l.Items}
}
func (m *Map[T]) view() valueView {
	return valueView{kind: kindMap, at: &m.At, set: &m.Set, contents: &m.Entries}
}
func (f *Free) view() valueView {
	return valueView{kind: kindFree, at: &f.At, set: &f.Set, contents: f}
}

// newValueView returns the valueView of an addressable Value, List, Map or Free. It returns false for any other
// struct.
func newValueView(v reflect.Value) (valueView, bool) {
	if t, ok := v.Addr().Interface().(viewableValue); ok {
		return t.view(), true
	}
	return valueView{}, false
}

// isValueType reports whether t is a Value, List, Map or Free.
func isValueType(t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[viewableValue]())
}

// isBlockType reports whether t is a block: a struct whose fields are YAML keys, as opposed to a Value, List, Map or
// Free.
func isBlockType(t reflect.Type) bool { return t.Kind() == reflect.Struct && !isValueType(t) }

// elements returns the slice of a list's items or of a map's entries.
func (v valueView) elements() reflect.Value { return reflect.ValueOf(v.contents).Elem() }

func sliceElements(slice reflect.Value) []reflect.Value {
	all := make([]reflect.Value, slice.Len())
	for i := range all {
		all[i] = slice.Index(i)
	}
	return all
}

// isKeyedList reports whether the value is a list whose items are merged by key.
func (v valueView) isKeyedList() bool {
	return v.kind == kindList && v.elements().Type().Elem().Implements(reflect.TypeFor[Keyed]())
}

// Field indexes of Entry, for use with reflection.
const (
	entryAtField = iota
	entryKeyField
	entryValueField
)

// collectionType describes a List or Map type.
type collectionType struct {
	// elemType is the type of a list's items or a map's values.
	elemType reflect.Type
	// pathSegment stands for an element in a field path: "[]" for a list, ".NAME" for a map.
	pathSegment string
	kind        yaml.Kind
}

// describeCollection describes a List or Map type. It returns false for any other type.
func describeCollection(t reflect.Type) (collectionType, bool) {
	v, ok := newValueView(reflect.New(t).Elem())
	switch {
	case ok && v.kind == kindList:
		return collectionType{v.elements().Type().Elem(), "[]", yaml.SequenceNode}, true
	case ok && v.kind == kindMap:
		return collectionType{v.elements().Type().Elem().Field(entryValueField).Type, ".NAME", yaml.MappingNode}, true
	default:
		return collectionType{}, false
	}
}
