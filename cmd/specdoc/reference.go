package main

import (
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// specIntro is the text of the spec's page before its keys.
//
//go:embed intro.md
var specIntro string

// kubeadmFlagsSection is the last section of the spec's page.
//
//go:embed kubeadm.md
var kubeadmFlagsSection string

// renderSpecPage is the page about the spec, for people.
func (m *model) renderSpecPage() []byte {
	return []byte(specIntro + m.renderReference(map[keyIdentity]string{}) + kubeadmFlagsSection)
}

// keyIdentity is what makes a key of one block the same as a key of another.
type keyIdentity struct {
	key, doc string
	required bool
}

// maxRepeatedDocLength is the length up to which a description is repeated, because a link to it would be no shorter.
const maxRepeatedDocLength = 60

// renderReference has a section for each block, and says each thing once. known has a link for each key that is described
// already, and gets those of this page.
func (m *model) renderReference(known map[keyIdentity]string) string {
	var out strings.Builder
	for _, b := range m.blocks {
		if m.isUnlisted(b) {
			continue
		}
		var blocks, lines, links []string
		same := map[string][]string{} // keys by the link to their description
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

// renderKeyLine describes one key. usual is where the block's keys may be written.
func (m *model) renderKeyLine(b *block, f field, commonScopes string) string {
	note := ""
	if own := m.allowedScopesText(b, f); own != commonScopes {
		note = "*Where: " + own + ".*"
	}
	return joinNonEmpty(" ", code(f.key)+m.formatTypeAndDefault(b, f)+":", sentenceLines(f.doc, "  "), note)
}

// formatTypeAndDefault are the type and the default of a key, in brackets.
func (m *model) formatTypeAndDefault(b *block, f field) string {
	value := ""
	if given, ok := m.defaultOf(b, f); ok && !given.computed && !f.required {
		value = "default " + code(fmt.Sprint(given.value))
	}
	return parenthesize(m.typeText(f, f.shape), requiredText(f), value)
}

// describeBlock describes a block. If only one key leads to it, that key has no line of its own, so its description is here.
// The first sentences of both say the same, and the longer text keeps its own.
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

// nestedBlock returns the block that a key has, alone or as its items. It returns nil for other keys.
func (m *model) nestedBlock(f field) *block {
	if leaf := f.shape.elementShape(); leaf.kind == blockOf {
		return m.block(leaf.structure)
	}
	return nil
}

// elementShape is the shape below all lists and maps.
func (s shape) elementShape() shape {
	for s.item != nil {
		s = *s.item
	}
	return s
}

// fieldsContaining returns the keys that lead to a block.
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

// allowedScopesText names the scopes of a key. It is empty in a file without scopes, such as a profile.
func (m *model) allowedScopesText(b *block, f field) string {
	if text := m.whereText(b, f); text != string(ofFile) {
		return text
	}
	return ""
}

// mostCommonScopesText is where most keys of a block may be written.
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

// typeText names a type in a user's words. Strings, the usual type, get no word.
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

// joinNonEmpty joins the parts that are not empty.
func joinNonEmpty(between string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), between)
}

func parenthesize(parts ...string) string {
	if text := joinNonEmpty("; ", parts...); text != "" {
		return " (" + text + ")"
	}
	return ""
}
