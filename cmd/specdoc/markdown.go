package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// titles are the headings of blocks that are in several scopes or whose path tells nothing.
var titles = map[string]string{
	"Cluster": "The file",
	"Profile": "The file",
	"Machine": "Machine settings",
	"Scope":   "Role, node and pool settings",
}

// title is the heading of a block: the path, or the paths, that it is at.
func (m *model) title(b *block) string {
	if title, ok := titles[b.structure.Name()]; ok {
		return title
	}
	title := strings.Join(paths(b), ", ")
	if strings.HasSuffix(title, "[]") || len(paths(b)) > 2 { // the other places link to it
		title = paths(b)[0]
	}
	for _, other := range m.blocks {
		if other != b && slices.Equal(paths(other), paths(b)) {
			return title + " (" + joinScopes(scopes(b), "and") + ")"
		}
	}
	return title
}

// paths are the places of a block, each once: below its scope, or in full where the block is the scope itself.
func paths(b *block) []string {
	var out []string
	for _, p := range b.places {
		path := p.below
		if path == "" {
			path = p.full
		}
		if !slices.Contains(out, path) {
			out = append(out, path)
		}
	}
	return out
}

func scopes(b *block) []scope {
	var out []scope
	for _, p := range b.places {
		if !slices.Contains(out, p.scope) {
			out = append(out, p.scope)
		}
	}
	return out
}

func joinScopes(all []scope, last string) string {
	if len(all) == 1 {
		return string(all[0])
	}
	words := make([]string, len(all))
	for i, s := range all {
		words[i] = string(s)
	}
	return strings.Join(words[:len(words)-1], ", ") + " " + last + " " + words[len(words)-1]
}

func (m *model) link(b *block) string {
	return fmt.Sprintf("[%s](#%s)", escape(m.title(b)), anchor(m.title(b)))
}

// anchor is the name that GitHub gives a heading.
func anchor(heading string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == ' ':
			return '-'
		case r == '-' || r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r):
			return unicode.ToLower(r)
		default:
			return -1
		}
	}, heading)
}

// escape keeps Markdown from reading brackets and the like in running text.
func escape(text string) string {
	return strings.NewReplacer("<", "&lt;", ">", "&gt;", "[", `\[`, "]", `\]`, "|", `\|`, "*", `\*`, "_", `\_`).Replace(text)
}

var betweenSentences = regexp.MustCompile(`([^. ]\.) (\pL)`)

// sentenceLines escapes a text, and gives each sentence after the first a new line with this indent.
func sentenceLines(text, indent string) string {
	return betweenSentences.ReplaceAllString(escape(text), "${1}\n"+indent+"${2}")
}

// code is text as it would be typed.
func code(text string) string { return "`" + text + "`" }

func choiceText(c choice) string {
	switch {
	case len(c.oneOf) > 0:
		return "Set exactly one of " + codes(c.oneOf, "and") + "."
	case len(c.atMostOne) > 0:
		return "Set only one of " + codes(c.atMostOne, "and") + "."
	default:
		return ""
	}
}

func codes(words []string, last string) string {
	quoted := make([]string, len(words))
	for i, w := range words {
		quoted[i] = code(w)
	}
	if len(quoted) == 1 {
		return quoted[0]
	}
	return strings.Join(quoted[:len(quoted)-1], ", ") + " " + last + " " + quoted[len(quoted)-1]
}

// whereText lists the scopes of a key; in a block that is at several paths they may differ from one to the next.
func (m *model) whereText(b *block, f field) string {
	texts := map[string][]string{} // paths by what is to be said of them
	var order []string
	for _, path := range paths(b) {
		text := m.scopesText(b, path, f)
		if texts[text] == nil {
			order = append(order, text)
		}
		texts[text] = append(texts[text], path)
	}
	if len(order) == 1 {
		return order[0]
	}
	for i, text := range order {
		order[i] = codes(texts[text], "and") + ": " + text
	}
	return strings.Join(order, "; ")
}

func (m *model) scopesText(b *block, path string, f field) string {
	var said []scope
	for _, p := range b.places {
		if p.below != path && (p.below != "" || p.full != path) {
			continue
		}
		for _, s := range m.scopesOf(b, p.child(f.key, "")) {
			if !slices.Contains(said, s) {
				said = append(said, s)
			}
		}
	}
	slices.SortFunc(said, func(a, b scope) int { return slices.Index(machineScopes, a) - slices.Index(machineScopes, b) })
	return where(said)
}

// scopesOf are the scopes of a key of a block. A key that may not be said of the cluster is the block's own there: a
// node's name has nothing to do with a pool's.
func (m *model) scopesOf(b *block, key place) []scope {
	all := m.where[key.below]
	if key.below == "" {
		all = m.where[key.full]
	}
	if slices.Contains(all, ofCluster) {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), func(s scope) bool { return !slices.Contains(scopes(b), s) })
}

const everywhere = "everywhere"

// where names scopes, by those that are missing where they are few.
func where(said []scope) string {
	if !slices.Contains(said, ofCluster) || len(said) == 1 {
		return joinScopes(said, "and")
	}
	missing := slices.DeleteFunc(slices.Clone(machineScopes), func(s scope) bool { return slices.Contains(said, s) })
	if len(missing) == 0 {
		return everywhere
	}
	return everywhere + " but " + joinScopes(missing, "and")
}

// rulesPage lists what gen check looks at in specs and in profiles, in the words of the rules' comments.
func rulesPage(ofSpec, ofProfiles *model) []byte {
	var out strings.Builder
	out.WriteString("<!-- Made by make docs from the comments of the rules. Change them there, not in this file. -->\n\n# Rules\n\n" +
		"`gen check` tests a spec against the types of [the spec](../../docs/reference/generated/spec.md) " +
		"and these rules of `internal/spec` and\n`internal/plan/advice`. It reports each mistake once, with its line.\n")
	list := func(rules []string) {
		for _, rule := range rules {
			fmt.Fprintf(&out, "- %s\n", escape(rule))
		}
	}
	for _, a := range ofSpec.areas {
		fmt.Fprintf(&out, "\n## %s\n\n", a.title)
		list(a.rules)
	}
	out.WriteString("\n## Profile files\n\n`gen check -profile` applies the rules for system settings, package sources, files and units, " +
		"and these of `profiles`:\n\n")
	for _, a := range ofProfiles.areas {
		list(a.rules)
	}
	return []byte(out.String())
}
