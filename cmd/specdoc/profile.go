package main

import (
	_ "embed"
	"io/fs"
	"maps"
	"reflect"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/profiles"
)

// profileIntro is the introduction of the profile reference page.
//
//go:embed profile.md
var profileIntro string

// readProfileModel builds the model of the profile format from its Go types.
func readProfileModel(project fs.FS) (*model, error) {
	s, err := readSource(project, profileFolder)
	if err != nil {
		return nil, err
	}
	m, err := modelOf[profiles.Profile](s)
	if m != nil {
		m.anyText = true
	}
	return m, err
}

// renderProfilePage returns the profile reference page. Keys that have the same meaning in the spec link to the spec's
// reference page.
func (m *model) renderProfilePage(ofSpec *model) []byte {
	known := map[keyIdentity]string{}
	ofSpec.renderReference(known)
	for key, link := range known {
		known[key] = strings.Replace(strings.Replace(link, "(#", "(spec.md#", 1), "[", "[the spec's ", 1)
	}
	return []byte(profileIntro + m.renderReference(known))
}

// renderProfileSchema returns the JSON Schema of a profile. A profile that extends another profile may be partial; any
// other profile must be complete.
func (m *model) renderProfileSchema() ([]byte, error) {
	whole, definitions, err := m.blockSchemas()
	if err != nil {
		return nil, err
	}
	for name, s := range maps.Clone(definitions) {
		definitions[name+partialSchemaSuffix] = m.partialSchema(s)
	}
	part := m.partialSchema(whole)
	part.Type = whole.Type // the root cannot be null
	definitions["Profile"], definitions["Profile"+partialSchemaSuffix] = whole, part
	root := &schema{Draft: draft, Title: "Muster profile", Description: m.blocks[0].doc, Definitions: definitions,
		If: &schema{
			Required: []string{"extends"},
		}, Then: &schema{Ref: "#/definitions/Profile" + partialSchemaSuffix}, Else: &schema{Ref: "#/definitions/Profile"}}
	return root.encode()
}

// partialSchemaSuffix ends the name of a schema for partial values. The extended profile supplies the missing keys.
const partialSchemaSuffix = "Part"

// partialSchema returns the variant of a schema for a profile that extends another. No key is required, and null
// removes an inherited key.
func (m *model) partialSchema(s *schema) *schema {
	if s == nil {
		return nil
	}
	part := *s
	part.Required, part.Default = nil, nil
	if word, one := s.Type.(string); one {
		part.Type = []string{word, "null"}
	}
	if len(s.Enum) > 0 {
		part.Enum = append(slices.Clone(s.Enum), nil)
	}
	if s.Ref != "" {
		part.Ref += partialSchemaSuffix
	}
	part.AllOf, part.OneOf = nil, nil
	for _, inner := range s.AllOf {
		part.AllOf = append(part.AllOf, m.partialSchema(inner))
	}
	for i, inner := range s.OneOf {
		if i > 0 { // oneOf allows only one alternative to match null
			inner = m.partialSchema(inner)
		}
		part.OneOf = append(part.OneOf, inner)
	}
	if item := s.Items; item != nil && m.isMergedByKey(item.Ref) { // only keyed lists merge their items
		part.Items = m.partialSchema(item)
	}
	if inner, ok := s.AdditionalProperties.(*schema); ok {
		part.AdditionalProperties = m.partialSchema(inner)
	}
	if s.Properties != nil {
		part.Properties = map[string]*schema{}
		for key, inner := range s.Properties {
			part.Properties[key] = m.partialSchema(inner)
		}
	}
	return &part
}

// isMergedByKey reports whether a $ref points to a type whose list items are merged by key.
func (m *model) isMergedByKey(ref string) bool {
	return slices.ContainsFunc(m.blocks, func(b *block) bool {
		return strings.HasSuffix(ref, "/"+b.structure.Name()) && b.structure.Implements(reflect.TypeFor[decode.Keyed]())
	})
}
