package consumer

import (
	"bytes"
	"errors"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"gopkg.in/yaml.v3"
)

// JSONSchema checks YAML documents, by any name, against a JSON Schema of draft 7. It returns what is wrong with each
// as "/path: message", and nothing for a document that the schema accepts. The test fails if the schema itself is
// wrong, or a document is not YAML.
//
// Documents are read with the core schema of YAML 1.2, as editors do: on and 2027-12-31 are strings.
func JSONSchema(tb testing.TB, schema []byte, documents map[string][]byte) map[string][]string {
	tb.Helper()
	compiled := compileSchema(tb, schema)
	complaints := map[string][]string{}
	for name, document := range documents {
		var node yaml.Node
		if err := yaml.Unmarshal(document, &node); err != nil {
			tb.Fatalf("%s: %v", name, err)
		}
		value, err := coreValue(&node)
		if err != nil {
			tb.Fatalf("%s: %v", name, err)
		}
		complaints[name] = nil
		if err := compiled.Validate(value); err != nil {
			complaints[name] = complaintsOf(tb, err)
		}
	}
	return complaints
}

const draft7 = "http://json-schema.org/draft-07/schema#"

func compileSchema(tb testing.TB, text []byte) *jsonschema.Schema {
	tb.Helper()
	document, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	mustDo(tb, err)
	if of := document.(map[string]any)["$schema"]; of != draft7 {
		tb.Fatalf("the schema says it is of %v, not of draft 7", of)
	}
	compiler := jsonschema.NewCompiler()
	mustDo(tb, compiler.AddResource("schema.json", document))
	schema, err := compiler.Compile("schema.json")
	mustDo(tb, err)
	return schema
}

func complaintsOf(tb testing.TB, err error) []string {
	tb.Helper()
	var refusal *jsonschema.ValidationError
	if !errors.As(err, &refusal) {
		tb.Fatal(err)
	}
	var all []string
	for _, e := range refusal.BasicOutput().Errors {
		all = append(all, e.InstanceLocation+": "+e.Error.String())
	}
	return all
}

// coreValue turns YAML into JSON's values. If a key is written twice, the later one counts.
func coreValue(n *yaml.Node) (any, error) {
	switch n.Kind {
	case yaml.DocumentNode:
		return coreValue(n.Content[0])
	case yaml.AliasNode:
		return coreValue(n.Alias)
	case yaml.MappingNode:
		values := map[string]any{}
		for i := 0; i+1 < len(n.Content); i += 2 {
			value, err := coreValue(n.Content[i+1])
			if err != nil {
				return nil, err
			}
			values[n.Content[i].Value] = value
		}
		return values, nil
	case yaml.SequenceNode:
		values := []any{}
		for _, item := range n.Content {
			value, err := coreValue(item)
			if err != nil {
				return nil, err
			}
			values = append(values, value)
		}
		return values, nil
	}
	if n.Tag == "!!timestamp" {
		return n.Value, nil
	}
	var value any
	err := n.Decode(&value)
	return value, err
}
