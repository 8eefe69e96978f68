package field

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"muster/internal/spec"
)

// jsonSchema holds the JSON Schema keywords that are needed to describe a field.
type jsonSchema struct {
	Ref          string `json:"$ref"`
	Comment      string `json:"$comment"`
	Description  string
	Type         jsonTypeName
	Enum         []string
	Default      any
	Examples     []any
	Required     []string
	AllOf, OneOf []*jsonSchema
	Items        *jsonSchema
	Properties   map[string]*jsonSchema
	// Values describes the values of a map.
	Values      *jsonSchema `json:"additionalProperties"`
	Definitions map[string]*jsonSchema
}

// UnmarshalJSON decodes a schema. It also accepts the boolean schema false, which allows no value.
func (s *jsonSchema) UnmarshalJSON(data []byte) error {
	if string(data) == "false" {
		return nil
	}
	type plain jsonSchema
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	return decoder.Decode((*plain)(s))
}

// jsonTypeName is the name of a JSON type, or several names joined with "or".
type jsonTypeName string

// UnmarshalJSON decodes a single type name or a list of type names.
func (t *jsonTypeName) UnmarshalJSON(data []byte) error {
	var names []string
	if json.Unmarshal(data, &names) == nil {
		*t = jsonTypeName(strings.Join(names, " or "))
		return nil
	}
	return json.Unmarshal(data, (*string)(t))
}

// mapKeyPlaceholder represents a user-chosen map key in a field's path.
const mapKeyPlaceholder = "NAME"

// loadAllFields returns all fields of the spec, with one entry for each path at which a field can be set.
func loadAllFields() ([]Field, error) {
	var root jsonSchema
	if err := json.Unmarshal(spec.JSONSchema, &root); err != nil {
		return nil, fmt.Errorf("the JSON Schema of the spec: %w", err)
	}
	return root.collectFields(&root, ""), nil
}

// collectFields returns the fields of a block, including all nested fields.
func (root *jsonSchema) collectFields(block *jsonSchema, path string) (fields []Field) {
	for _, key := range slices.Sorted(maps.Keys(block.Properties)) {
		s := block.Properties[key]
		f := Field{Path: strings.TrimPrefix(path+"."+key, "."), Description: s.Description, Values: s.Enum, Default: s.Default,
			Required: slices.Contains(block.Required, key)}
		if len(s.Examples) > 0 {
			f.Example = s.Examples[0]
		}
		var inner *jsonSchema
		var suffix string
		f.Type, inner, suffix = root.describeType(s)
		if inner == nil {
			fields = append(fields, f)
			continue
		}
		for _, name := range slices.Sorted(maps.Keys(inner.Properties)) {
			if own := inner.Properties[name]; own.Comment != spec.Unlisted {
				f.Keys = append(f.Keys, Key{Name: name, Summary: firstSentence(own.Description)})
			}
		}
		fields = append(fields, f)
		fields = append(fields, root.collectFields(inner, f.Path+suffix)...)
	}
	return fields
}

// describeType returns a readable name for a schema's type, such as "list of block". If the type is or contains a
// block, it also returns the block's schema and the path suffix that leads to it, such as "[]".
func (root *jsonSchema) describeType(s *jsonSchema) (name string, block *jsonSchema, suffix string) {
	switch {
	case s.Ref != "":
		return "block", root.Definitions[strings.TrimPrefix(s.Ref, "#/definitions/")], ""
	case len(s.AllOf) > 0:
		return root.describeType(s.AllOf[0])
	case len(s.OneOf) > 0:
		name, block, suffix = root.describeType(s.OneOf[1])
		return "string or " + name, block, suffix
	case s.Items != nil:
		name, block, suffix = root.describeType(s.Items)
		return "list of " + name, block, "[]" + suffix
	case len(s.Properties) > 0: // a map with a fixed set of keys
		name, _, _ = root.describeType(s.Properties[slices.Min(slices.Collect(maps.Keys(s.Properties)))])
		return "map of " + name, nil, ""
	case s.Values != nil:
		name, block, suffix = root.describeType(s.Values)
		return "map of " + name, block, "." + mapKeyPlaceholder + suffix
	case s.Type == "object":
		return "YAML", nil, ""
	case s.Type == "integer":
		return "number", nil, ""
	}
	return string(s.Type), nil, ""
}

func firstSentence(text string) string {
	first, _, _ := strings.Cut(text, ". ")
	return strings.TrimSuffix(first, ".") + "."
}
