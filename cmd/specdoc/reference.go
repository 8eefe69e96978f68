package main

import (
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// intro is the text of the spec's page before its keys.
//
//go:embed intro.md
var intro string

// kubeadmFlags is the last section of the spec's page.
//
//go:embed kubeadm.md
var kubeadmFlags string

// specPage is the page about the spec, for people.
func (m *model) specPage() []byte {
	return []byte(intro + m.reference(map[meaning]string{}) + kubeadmFlags)
}

// meaning is what makes a key of one block the same as a key of another.
type meaning struct {
	key, doc string
	required bool
}

// shortDoc is the length up to which a description is repeated, because a link to it would be no shorter.
const shortDoc = 60

// reference has a section for each block, and says each thing once. known has a link for each key that is described
// already, and gets those of this page.
func (m *model) reference(known map[meaning]string) string {
	var out strings.Builder
	for _, b := range m.blocks {
		if m.isUnlisted(b) {
			continue
		}
		var blocks, lines, links []string
		same := map[string][]string{} // keys by the link to their description
		usual := m.usualWhere(b)
		for _, f := range b.fields {
			said := meaning{f.key, f.doc, f.required}
			switch inner, link := m.blockOf(f), known[said]; {
			case f.unlisted != "":
			case inner != nil && len(m.fieldsWith(inner)) == 1:
				blocks = append(blocks, fmt.Sprintf("[%s](#%s)", code(f.key), anchor(m.title(inner)))+inBrackets(requiredText(f)))
			case link != "" && len(f.doc) > shortDoc:
				if same[link] == nil {
					links = append(links, link)
				}
				same[link] = append(same[link], f.key)
			default:
				if link == "" {
					known[said] = m.link(b)
				}
				lines = append(lines, m.line(b, f, usual))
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
		about := joined("\n", sentenceLines(m.about(b), ""), choiceText(b.listedChoice()), whereNote(usual))
		fmt.Fprintf(&out, "\n## %s\n\n%s\n", escape(m.title(b)), about)
		if len(lines) > 0 {
			out.WriteString("\n- " + strings.Join(lines, "\n- ") + "\n")
		}
	}
	return out.String() + m.unlistedSection()
}

// line describes one key. usual is where the block's keys may be written.
func (m *model) line(b *block, f field, usual string) string {
	note := ""
	if own := m.whereOf(b, f); own != usual {
		note = "*Where: " + own + ".*"
	}
	return joined(" ", code(f.key)+m.facts(b, f)+":", sentenceLines(f.doc, "  "), note)
}

// facts are the type and the default of a key, in brackets.
func (m *model) facts(b *block, f field) string {
	value := ""
	if given, ok := m.defaultOf(b, f); ok && !given.computed && !f.required {
		value = "default " + code(fmt.Sprint(given.value))
	}
	return inBrackets(m.typeText(f, f.shape), requiredText(f), value)
}

// about describes a block. If only one key leads to it, that key has no line of its own, so its description is here.
// The first sentences of both say the same, and the longer text keeps its own.
func (m *model) about(b *block) string {
	keys := m.fieldsWith(b)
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

// blockOf returns the block that a key has, alone or as its items. It returns nil for other keys.
func (m *model) blockOf(f field) *block {
	if leaf := f.shape.leaf(); leaf.kind == blockOf {
		return m.block(leaf.structure)
	}
	return nil
}

// leaf is the shape below all lists and maps.
func (s shape) leaf() shape {
	for s.item != nil {
		s = *s.item
	}
	return s
}

// fieldsWith returns the keys that lead to a block.
func (m *model) fieldsWith(inner *block) (keys []field) {
	for _, b := range m.blocks {
		for _, f := range b.fields {
			if m.blockOf(f) == inner {
				keys = append(keys, f)
			}
		}
	}
	return keys
}

// whereOf names the scopes of a key. It is empty in a file without scopes, such as a profile.
func (m *model) whereOf(b *block, f field) string {
	if text := m.whereText(b, f); text != string(ofFile) {
		return text
	}
	return ""
}

// usualWhere is where most keys of a block may be written.
func (m *model) usualWhere(b *block) (usual string) {
	count := map[string]int{}
	for _, f := range b.fields {
		text := m.whereOf(b, f)
		count[text]++
		if count[text] > count[usual] {
			usual = text
		}
	}
	return usual
}

func whereNote(where string) string {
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
		return joined(" of ", "list", m.typeText(f, *s.item))
	case table:
		return joined(" of ", "map", m.typeText(f, *s.item))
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

// joined joins the parts that are not empty.
func joined(between string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), between)
}

func inBrackets(parts ...string) string {
	if text := joined("; ", parts...); text != "" {
		return " (" + text + ")"
	}
	return ""
}
