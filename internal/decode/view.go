package decode

import (
	"reflect"

	"gopkg.in/yaml.v3"
)

// viewableValue is a value of this package: a *Value, *List, *Map or *Free. Its method is all that the compiler has to repeat
// for each type parameter in each package that uses the value. Everything else works on the view, without type
// parameters.
type viewableValue interface{ view() valueView }

// valueView shows a value to code that does not know its type.
type valueView struct {
	kind valueKind
	at   *At
	set  *bool
	// contents points to the scalar, to the slice of items or entries, or to the Free itself.
	contents any
	// indent is only there for a scalar.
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

// newValueView returns the view of an addressable value. It returns false for a block.
func newValueView(v reflect.Value) (valueView, bool) {
	if t, ok := v.Addr().Interface().(viewableValue); ok {
		return t.view(), true
	}
	return valueView{}, false
}

// isValueType tells values of this package from blocks.
func isValueType(t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[viewableValue]())
}

// isBlockType tells structs with keys of their own from values of this package.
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

// The fields of an Entry.
const (
	entryAtField = iota
	entryKeyField
	entryValueField
)

// collectionType describes the type of a list or map.
type collectionType struct {
	// elemType is the type of an item or of a key's value.
	elemType reflect.Type
	// pathSegment leads to one in a path.
	pathSegment string
	kind        yaml.Kind
}

// describeCollection returns false for a type that is neither a list nor a map.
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
