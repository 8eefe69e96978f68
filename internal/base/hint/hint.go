// Package hint is for the commands that messages suggest. A message passes the words of a command to the Formatter of
// the current run, and never spells the command out, because gen without -spec acts on the cluster in cluster.yaml.
package hint

import (
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/shell"
)

// Formatter returns the command line for the words of a gen command, such as "revoke", "w3". cmd/gen supplies one that
// adds the spec, the secrets and the cluster of the current run. The nil Formatter adds no flags.
type Formatter func(words ...string) string

// Command returns a command line that can be pasted into a shell.
func (f Formatter) Command(words ...string) string {
	if f != nil {
		return f(words...)
	}
	line := "gen"
	for _, word := range words {
		line += " " + shell.QuoteIfNeeded(word)
	}
	return line
}

// Quoted returns the Command in backticks.
func (f Formatter) Quoted(words ...string) string { return "`" + f.Command(words...) + "`" }

// relayedCommandPattern matches the commands that any release of the rendezvous or of the machines' scripts suggests. The first
// group is the text before the command, and the second has the command's words.
var relayedCommandPattern = regexp.MustCompile("(`|\\b(?:run|see) )gen (" +
	`apply -patch -reboot [\w./-]*\w|(?:reopen|revoke|remove)(?: -off)? \w(?:[\w./-]*\w)?|` +
	`(?:apply -dry-run|apply|pin -write|status -check -pods|status)\b)( -[a-z])?`)

// Relayed formats the commands in a text from the rendezvous or from a machine, which do not know the name of the spec.
// Do not use it for gen's own messages.
func (f Formatter) Relayed(text string) string {
	return relayedCommandPattern.ReplaceAllStringFunc(text, func(found string) string {
		groups := relayedCommandPattern.FindStringSubmatch(found)
		words := strings.Fields(groups[2])
		hasFlags := groups[3] != "" // as in a message of gen that the cluster has stored
		if hasFlags || slices.Equal(words, []string{"remove", "again"}) {
			return found
		}
		return groups[1] + f.Command(words...)
	})
}
