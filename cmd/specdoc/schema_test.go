package main

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"muster/internal/spec"
	"muster/test/support/consumer"
)

// TestSchemaTakesGoodSpecs: every golden spec, every example spec, what gen init writes, and the example of every field
// at every place where it may be.
func TestSchemaTakesGoodSpecs(t *testing.T) {
	documents := map[string][]byte{}
	for _, pattern := range []string{"test/golden/*/cluster.yaml", "examples/*/cluster.yaml", "internal/spec/starter/starting-spec.yaml"} {
		names, err := filepath.Glob("../../" + pattern)
		if err != nil || len(names) == 0 {
			t.Fatalf("no file is called %s", pattern)
		}
		for _, name := range names {
			document, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			documents[name] = document
		}
	}
	for _, e := range testModel(t).examples(t) {
		if !e.refused {
			documents[e.path] = e.text(t)
		}
	}
	for name, complaints := range consumer.JSONSchema(t, spec.JSONSchema, documents) {
		if len(complaints) > 0 {
			t.Errorf("%s: %s\n%s", name, strings.Join(complaints, "\n"), documents[name])
		}
	}
}

// TestSchemaRefusesBrokenSpecs breaks every field in every way that its type rules out. The reader of gen refuses the
// same specs: the schema is no stricter than gen, and an editor no laxer about types than gen.
func TestSchemaRefusesBrokenSpecs(t *testing.T) {
	m := testModel(t)
	documents := map[string][]byte{}
	done := map[string]bool{}
	for _, e := range m.examples(t) {
		if done[e.field.owner] || e.refused {
			continue
		}
		done[e.field.owner] = true
		for name, mutate := range mutations(m, e.field) {
			value, written := e.parent[e.field.key]
			mutate(e.parent)
			documents[e.path+": "+name] = e.text(t)
			e.parent[e.field.key] = value
			if !written {
				delete(e.parent, e.field.key)
			}
		}
	}
	if len(documents) < 700 {
		t.Fatalf("only %d broken specs were made", len(documents))
	}
	for name, complaints := range consumer.JSONSchema(t, spec.JSONSchema, documents) {
		if len(complaints) == 0 {
			t.Errorf("the schema takes %s\n%s", name, documents[name])
		}
		if len(errorsOf(check(documents[name]))) == 0 {
			t.Errorf("gen takes %s\n%s", name, documents[name])
		}
	}
}

// mutations are ways to break a field, by what they are; each changes the part of a spec that the field is in.
func mutations(m *model, f field) map[string]func(map[string]any) {
	out := map[string]func(map[string]any){}
	replace := func(name string, value any) {
		out[name] = func(parent map[string]any) { parent[f.key] = value }
	}
	for name, value := range wrongValues(f.shape, f) {
		replace(name, value)
	}
	if f.atOnce {
		out["missing"] = func(parent map[string]any) { delete(parent, f.key) }
	}
	if f.shape.kind == blockOf {
		replace("unknown key", map[string]any{"nonsense": "x"})
	}
	return out
}

// mayStandAlone reports whether a string may stand in the place of a block.
func mayStandAlone(structure reflect.Type) bool {
	return slices.ContainsFunc(reflect.VisibleFields(structure), func(f reflect.StructField) bool { return f.Tag.Get("alone") != "" })
}

func wrongValues(s shape, f field) map[string]any {
	mapping, sequence := map[string]any{"nonsense": "x"}, []any{"x"}
	var wrong map[string]any
	switch s.kind {
	case text:
		wrong = map[string]any{"number": 7, "fraction": 1.17, "boolean": true, "nothing": nil, "list": sequence, "mapping": mapping}
		if len(f.enum) > 0 {
			wrong["none of the words"] = "nonsense"
		}
		if f.takesIntegers {
			delete(wrong, "number")
		}
		if !f.mayBeEmpty {
			wrong["empty"] = ""
		}
	case number:
		wrong = map[string]any{"string": "7", "fraction": 1.5, "boolean": true, "nothing": nil, "negative": -1}
	case boolean:
		wrong = map[string]any{"string": "true", "number": 1, "nothing": nil}
	case list:
		wrong = map[string]any{"string": "x", "mapping": mapping, "nothing": nil}
		if f.constraint.nonEmpty {
			wrong["no items"] = []any{}
		}
		for name, value := range wrongValues(*s.item, f) {
			wrong["item: "+name] = []any{value}
		}
	case table:
		wrong = map[string]any{"string": "x", "list": sequence, "nothing": nil}
		for name, value := range wrongValues(*s.item, f) {
			wrong["value: "+name] = map[string]any{"a1": value}
		}
	case blockOf, free:
		wrong = map[string]any{"string": "x", "list": sequence, "nothing": nil}
		if s.kind == blockOf && mayStandAlone(s.structure) {
			delete(wrong, "string")
		}
	}
	return wrong
}
