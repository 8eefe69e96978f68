package main

import (
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// specIntro is the introduction of the spec reference page.
//
//go:embed intro.md
var specIntro string

// kubeadmFlagsSection is the last section of the spec reference page.
//
//go:embed kubeadm.md
var kubeadmFlagsSection string

// renderSpecPage returns the spec reference page as Markdown.
func (m *model) renderSpecPage() []byte {
	return []byte(specIntro + m.renderReference(map[keyIdentity]string{}) + kubeadmFlagsSection)
}

// keyIdentity identifies keys that have the same name and description in different blocks, so the reference describes
// them only once.
type keyIdentity struct {
	key, doc string
	required bool
}

// maxRepeatedDocLength is the longest description that is repeated instead of linked, because a link would be no
// shorter.
const maxRepeatedDocLength = 60

// renderReference returns one Markdown section for each block. known maps each key that is already described to a
// link, which replaces a repeated description. renderReference adds this page's keys to known.
func (m *model) renderReference(known map[keyIdentity]string) string {
	var out strings.Builder
	for _, b := range m.blocks {
		if m.isUnlisted(b) {
			continue
		}
		var blocks, lines, links []string
		same := map[string][]string{} // keys, grouped by the link to their description
		commonScopes := m.mostCommonScopesText(b)
		for _, f := range b.fields {
			identity := keyIdentity{f.key, f.doc, f.required}
			switch inner, link := m.nestedBlock(f), known[identity]; {
			case f.unlisted != "":
			case inner != nil && len(m.fieldsContaining(inner)) == 1:
				blocks = append(blocks, fmt.Sprintf("[%s](#%s)", code(f.key), anchor(m.title(inner)))+parenthesize(requiredText(f)))
			case link != "" && len(f.doc) > maxRepeatedDocLength:
				if same[link] == nil {
					links = append(links, link)
				}
				same[link] = append(same[link], f.key)
			default:
				if link == "" {
					known[identity] = m.link(b)
				}
				lines = append(lines, m.renderKeyLine(b, f, commonScopes))
			}
		}
		for _, link := range links {
			lines = append(lines, codes(same[link], "and")+": as in "+link+".")
		}
		for _, inner := range b.inlined {
			lines = append(lines, "All keys of "+m.link(inner)+".")
		}
		if len(blocks) > 0 {
			lines = append(lines, "Blocks: "+strings.Join(blocks, ", ")+".")
		}
		if len(b.refused) > 0 {
			lines = append(lines, "Refused: `"+strings.Join(slices.Sorted(maps.Keys(b.refused)), "`, `")+"`.")
		}
		about := joinNonEmpty("\n", sentenceLines(m.describeBlock(b), ""), choiceText(b.listedChoice()), formatScopesNote(commonScopes))
		fmt.Fprintf(&out, "\n## %s\n\n%s\n", escape(m.title(b)), about)
		if len(lines) > 0 {
			out.WriteString("\n- " + strings.Join(lines, "\n- ") + "\n")
		}
	}
	return out.String() + m.renderUnlistedSection()
}

// renderKeyLine returns the list item for one key. It mentions the key's scopes only if they differ from commonScopes,
// the scopes of most keys in the block.
func (m *model) renderKeyLine(b *block, f field, commonScopes string) string {
	note := ""
	if own := m.allowedScopesText(b, f); own != commonScopes {
		note = "*Where: " + own + ".*"
	}
	return joinNonEmpty(" ", code(f.key)+m.formatTypeAndDefault(b, f)+":", sentenceLines(f.doc, "  "), note)
}

// formatTypeAndDefault returns a key's type, and its default or "required", in parentheses.
func (m *model) formatTypeAndDefault(b *block, f field) string {
	value := ""
	if given, ok := m.defaultOf(b, f); ok && !given.computed && !f.required {
		value = "default " + code(fmt.Sprint(given.value))
	}
	return parenthesize(m.typeText(f, f.shape), requiredText(f), value)
}

// describeBlock returns the description of a block. If only one key contains the block, that key has no list item, so
// its description is merged into the block's. Both descriptions start with an equivalent sentence, and the shorter one
// loses its first sentence.
func (m *model) describeBlock(b *block) string {
	keys := m.fieldsContaining(b)
	if len(keys) != 1 {
		return b.doc
	}
	longer, shorter := b.doc, keys[0].doc
	if len(shorter) > len(longer) {
		longer, shorter = shorter, longer
	}
	if _, rest, _ := strings.Cut(shorter, ". "); !strings.Contains(longer, rest) {
		return longer + " " + rest
	}
	return longer
}

// nestedBlock returns the block that is the key's value, or the item type of its list or map. It returns nil for other
// keys.
func (m *model) nestedBlock(f field) *block {
	if leaf := f.shape.elementShape(); leaf.kind == blockOf {
		return m.block(leaf.structure)
	}
	return nil
}

// elementShape returns the innermost element type of nested lists and maps.
func (s shape) elementShape() shape {
	for s.item != nil {
		s = *s.item
	}
	return s
}

// fieldsContaining returns the keys whose values or items are of the block type inner.
func (m *model) fieldsContaining(inner *block) (keys []field) {
	for _, b := range m.blocks {
		for _, f := range b.fields {
			if m.nestedBlock(f) == inner {
				keys = append(keys, f)
			}
		}
	}
	return keys
}

// allowedScopesText lists the scopes in which a key may be set. It returns "" for a file without scopes, such as a
// profile.
func (m *model) allowedScopesText(b *block, f field) string {
	if text := m.whereText(b, f); text != string(ofFile) {
		return text
	}
	return ""
}

// mostCommonScopesText returns the allowedScopesText that most keys of the block share.
func (m *model) mostCommonScopesText(b *block) (commonScopes string) {
	count := map[string]int{}
	for _, f := range b.fields {
		text := m.allowedScopesText(b, f)
		count[text]++
		if count[text] > count[commonScopes] {
			commonScopes = text
		}
	}
	return commonScopes
}

func formatScopesNote(where string) string {
	if where == "" || where == everywhere {
		return ""
	}
	return "*Where: " + where + ".*"
}

func requiredText(f field) string {
	if f.required {
		return "**required**"
	}
	return ""
}

// typeText returns the name of a type for the reference. It returns "" for plain strings, the most common type.
func (m *model) typeText(f field, s shape) string {
	switch s.kind {
	case list:
		return joinNonEmpty(" of ", "list", m.typeText(f, *s.item))
	case table:
		return joinNonEmpty(" of ", "map", m.typeText(f, *s.item))
	case number:
		if f.constraint.max > 0 {
			return fmt.Sprintf("%d–%d", f.constraint.min, f.constraint.max)
		}
		return "number"
	case boolean:
		return "boolean"
	case free:
		return "YAML"
	case blockOf:
		return m.link(m.block(s.structure))
	}
	if len(f.enum) > 0 {
		return codes(f.enum, "or")
	}
	return ""
}

func joinNonEmpty(between string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), between)
}

func parenthesize(parts ...string) string {
	if text := joinNonEmpty("; ", parts...); text != "" {
		return " (" + text + ")"
	}
	return ""
}
