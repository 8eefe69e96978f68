package drift

import (
	"testing"

	"muster/internal/decode"
)

func TestLostField(t *testing.T) {
	parse := func(text string) any { return toJSONTypes(decode.Objects([]byte(text))[0]) }
	const installed = `{properties: {rules: {items: {properties: {name: {}, retry: {}, weight: {default: 1}}}},
  byName: {additionalProperties: {properties: {a: {}, b: {}}}}, free: {properties: {x: {}}},
  any: {x-kubernetes-preserve-unknown-fields: true}}}`
	const wanted = `{properties: {rules: {items: {properties: {name: {}}}},
  byName: {additionalProperties: {properties: {a: {}}}}, free: {x-kubernetes-preserve-unknown-fields: true}, any: {type: object}}}`
	for value, want := range map[string]string{
		"{rules: [{name: a}]}":             "",
		"{rules: [{name: a}, {retry: 3}]}": ".rules[].retry",
		"{rules: [{weight: 1}]}":           "",
		"{rules: [{weight: 2}]}":           ".rules[].weight",
		"{byName: {one: {a: 1}}}":          "",
		"{byName: {one: {b: 1}}}":          ".byName.one.b",
		"{free: {x: 1}}":                   "",
		"{any: {x: 1}}":                    ".any.x",
	} {
		if got := prunedFieldPath(parse(value), parse(installed), parse(wanted)); got != want {
			t.Errorf("%s loses %q, want %q", value, got, want)
		}
	}
}
