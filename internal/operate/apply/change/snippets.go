package change

import (
	"strings"

	"muster/internal/plan"
)

var snippets = &Effect{Name: "snippets", Class: NotApplied, Fields: "[`cloudConfig`, `butane`](snippets.md)",
	Does: "only a first boot runs them: make the change by hand, or " + replaceIt, parts: plan.SnippetsFile}

// movesToSnippet reports whether a part has left the spec's own fields for a snippet. A new machine would have it, so it stays.
func (m *Machine) movesToSnippet(key string) bool {
	part := key
	kind, name, _ := strings.Cut(key, ":")
	if user, is := strings.CutPrefix(key, "/etc/sudoers.d/muster-"); is {
		part = "user:" + strings.ReplaceAll(user, ":", ".")
	} else if kind == "key" || kind == "stranger" || kind == "group" || kind == "password" {
		user, _, _ := strings.Cut(name, ":")
		part = "user:" + user
	}
	return m.Desired[key] == "" && strings.Contains(string(m.Files[plan.SnippetsFile].Contents), "\n"+part+"\n")
}

// isFromSnippet reports whether the snippets of the machine's first boot have made a part.
func (m *Machine) isFromSnippet(part string) bool { return m.Observed.Lists(plan.SnippetsFile, part) }
