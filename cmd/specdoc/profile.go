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

// profileIntro is the text of the profiles' page before its keys.
//
//go:embed profile.md
var profileIntro string

// readProfileModel reads the types of profiles.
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

// renderProfilePage is the page about profiles, for people. It links to the spec's page for keys that mean the same there.
func (m *model) renderProfilePage(ofSpec *model) []byte {
	known := map[keyIdentity]string{}
	ofSpec.renderReference(known)
	for key, link := range known {
		known[key] = strings.Replace(strings.Replace(link, "(#", "(spec.md#", 1), "[", "[the spec's ", 1)
	}
	return []byte(profileIntro + m.renderReference(known))
}

// renderProfileSchema describes a profile's file to an editor: a whole one, or one that extends another and so is a part.
func (m *model) renderProfileSchema() ([]byte, error) {
	whole, definitions, err := m.blockSchemas()
	if err != nil {
		return nil, err
	}
	for name, s := range maps.Clone(definitions) {
		definitions[name+partialSchemaSuffix] = m.partialSchema(s)
	}
	part := m.partialSchema(whole)
	part.Type = whole.Type // of the file as a whole nothing is taken away
	definitions["Profile"], definitions["Profile"+partialSchemaSuffix] = whole, part
	root := &schema{Draft: draft, Title: "Muster profile", Description: m.blocks[0].doc, Definitions: definitions,
		If: &schema{
			Required: []string{"extends"},
		}, Then: &schema{Ref: "#/definitions/Profile" + partialSchemaSuffix}, Else: &schema{Ref: "#/definitions/Profile"}}
	return root.encode()
}

// partialSchemaSuffix is at the end of the name of a schema that may say a part, and the rest is in the profile that is extended.
const partialSchemaSuffix = "Part"

// partialSchema is the schema of what is merged: keys may be missing, and a null takes one away.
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
		if i > 0 { // a null may fit one alone
			inner = m.partialSchema(inner)
		}
		part.OneOf = append(part.OneOf, inner)
	}
	if item := s.Items; item != nil && m.isMergedByKey(item.Ref) { // the items of other lists are not merged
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

// isMergedByKey reports whether a reference leads to blocks that lists merge by a key.
func (m *model) isMergedByKey(ref string) bool {
	return slices.ContainsFunc(m.blocks, func(b *block) bool {
		return strings.HasSuffix(ref, "/"+b.structure.Name()) && b.structure.Implements(reflect.TypeFor[decode.Keyed]())
	})
}
