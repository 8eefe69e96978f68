package main

import (
	"fmt"
	"slices"
	"strings"
)

// unlistedTitle is the heading of the last section, which describes the keys with the struct tag "unlisted".
const unlistedTitle = "Older and rarely needed keys"

// fullDescription returns a key's description. For an unlisted key, it appends the reason why the key is unlisted.
func (f field) fullDescription() string { return joinNonEmpty(" ", f.doc, f.unlisted) }

// isUnlisted reports whether every key that contains the block is unlisted.
func (m *model) isUnlisted(b *block) bool {
	keys := m.fieldsContaining(b)
	return len(keys) > 0 && !slices.ContainsFunc(keys, func(f field) bool { return f.unlisted == "" })
}

// listedChoice returns the block's rule about mutually exclusive keys, without the unlisted keys.
func (b *block) listedChoice() choice {
	c := b.choice
	c.atMostOne = slices.DeleteFunc(slices.Clone(c.atMostOne), func(key string) bool {
		return slices.ContainsFunc(b.fields, func(f field) bool { return f.key == key && f.unlisted != "" })
	})
	if len(c.atMostOne) < 2 {
		c.atMostOne = nil
	}
	return c
}

// renderUnlistedSection describes each unlisted key once, with all its paths. It returns "" if there are no unlisted
// keys.
func (m *model) renderUnlistedSection() string {
	var keys []field
	at := map[string][]string{} // the paths of each key, by field.owner
	facts := map[string]string{}
	for _, b := range m.blocks {
		for _, f := range b.fields {
			if f.unlisted == "" && !m.isUnlisted(b) {
				continue
			}
			if at[f.owner] == nil {
				keys = append(keys, f)
				facts[f.owner] = m.formatUnlistedTypeAndDefault(b, f)
			}
			for _, path := range paths(b) {
				if path = joinPath(path, f.key); !slices.Contains(at[f.owner], path) {
					at[f.owner] = append(at[f.owner], path)
				}
			}
		}
	}
	if len(keys) == 0 {
		return ""
	}
	var out strings.Builder
	fmt.Fprintf(&out, "\n## %s\n\nThese keys keep working, but a new spec hardly needs them.\n\n", unlistedTitle)
	for _, f := range keys {
		fmt.Fprintf(&out, "- %s%s: %s\n", codes(at[f.owner], "and"), facts[f.owner], sentenceLines(f.fullDescription(), "  "))
	}
	return out.String()
}

func (m *model) formatUnlistedTypeAndDefault(b *block, f field) string {
	if m.nestedBlock(f) != nil { // an unlisted block has no section to link to
		return ""
	}
	return m.formatTypeAndDefault(b, f)
}
