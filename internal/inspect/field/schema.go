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

// schema has those keywords of the spec's JSON Schema that describe a field.
type schema struct {
	Ref          string `json:"$ref"`
	Comment      string `json:"$comment"`
	Description  string
	Type         typeName
	Enum         []string
	Default      any
	Examples     []any
	Required     []string
	AllOf, OneOf []*schema
	Items        *schema
	Properties   map[string]*schema
	// Values describes the values of a map.
	Values      *schema `json:"additionalProperties"`
	Definitions map[string]*schema
}

// UnmarshalJSON also takes the schema false, which allows nothing.
func (s *schema) UnmarshalJSON(data []byte) error {
	if string(data) == "false" {
		return nil
	}
	type plain schema
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	return decoder.Decode((*plain)(s))
}

// typeName is the name of a JSON type, or several names joined with "or".
type typeName string

// UnmarshalJSON takes a name, or a list of names.
func (t *typeName) UnmarshalJSON(data []byte) error {
	var names []string
	if json.Unmarshal(data, &names) == nil {
		*t = typeName(strings.Join(names, " or "))
		return nil
	}
	return json.Unmarshal(data, (*string)(t))
}

// anyName is in a path where people choose the key.
const anyName = "NAME"

// all returns every field at every place where it can be written.
func all() ([]Field, error) {
	var root schema
	if err := json.Unmarshal(spec.JSONSchema, &root); err != nil {
		return nil, fmt.Errorf("the JSON Schema of the spec: %w", err)
	}
	return root.fieldsOf(&root, ""), nil
}

// fieldsOf returns the fields of a block, and all that are below them.
func (root *schema) fieldsOf(block *schema, path string) (fields []Field) {
	for _, key := range slices.Sorted(maps.Keys(block.Properties)) {
		s := block.Properties[key]
		f := Field{Path: strings.TrimPrefix(path+"."+key, "."), Description: s.Description, Values: s.Enum, Default: s.Default,
			Required: slices.Contains(block.Required, key)}
		if len(s.Examples) > 0 {
			f.Example = s.Examples[0]
		}
		var inner *schema
		var suffix string
		f.Type, inner, suffix = root.shapeOf(s)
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
		fields = append(fields, root.fieldsOf(inner, f.Path+suffix)...)
	}
	return fields
}

// shapeOf names the type of a value. If there is a block below its lists and maps, it also returns that, and the way to it.
func (root *schema) shapeOf(s *schema) (name string, block *schema, suffix string) {
	switch {
	case s.Ref != "":
		return "block", root.Definitions[strings.TrimPrefix(s.Ref, "#/definitions/")], ""
	case len(s.AllOf) > 0:
		return root.shapeOf(s.AllOf[0])
	case len(s.OneOf) > 0:
		name, block, suffix = root.shapeOf(s.OneOf[1])
		return "string or " + name, block, suffix
	case s.Items != nil:
		name, block, suffix = root.shapeOf(s.Items)
		return "list of " + name, block, "[]" + suffix
	case len(s.Properties) > 0: // a map that has only certain keys
		name, _, _ = root.shapeOf(s.Properties[slices.Min(slices.Collect(maps.Keys(s.Properties)))])
		return "map of " + name, nil, ""
	case s.Values != nil:
		name, block, suffix = root.shapeOf(s.Values)
		return "map of " + name, block, "." + anyName + suffix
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
