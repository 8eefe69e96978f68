package change

import (
	"strings"

	"muster/internal/plan"
)

var effectSnippets = &Effect{Name: "snippets", Class: NotApplied, Fields: "[`cloudConfig`, `butane`](../configure/snippets.md)",
	Does: "only a first boot runs them: make the change manually, or " + replaceAdvice, patterns: plan.SnippetsFile}

// hasMovedToSnippet reports whether a file, unit or user has moved from the spec's regular fields into a cloud-config or
// Butane snippet. gen apply does not remove it, because a new machine would have it too.
func (m *MachineDiff) hasMovedToSnippet(key string) bool {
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

// isFromSnippet reports whether a cloud-config or Butane snippet has created a file, unit, user or SSH key at the
// machine's first boot.
func (m *MachineDiff) isFromSnippet(part string) bool {
	return m.Observed.HasLine(plan.SnippetsFile, part)
}
