// Package hint formats the gen commands that messages suggest. Messages must pass the words of a command to the run's
// Formatter instead of hard-coding the command line. A command line without -spec would act on the cluster in
// cluster.yaml, which may be the wrong one. Start reading at Formatter.
package hint

import (
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/shell"
)

// Formatter returns the command line for the words of a gen command, such as "revoke", "w3". The Formatter from
// cmd/gen adds the flags that select the current spec, secrets and cluster. A nil Formatter adds no flags.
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

// Quoted is like Command, but encloses the command line in backticks.
func (f Formatter) Quoted(words ...string) string { return "`" + f.Command(words...) + "`" }

// relayedCommandPattern matches the gen commands that any release of the rendezvous or of the machines' scripts
// suggests. Group 1 is the text before the command, and group 2 is the command's words.
var relayedCommandPattern = regexp.MustCompile("(`|\\b(?:run|see) )gen (" +
	`apply -patch -reboot [\w./-]*\w|(?:reopen|revoke|remove|logs|uncordon)(?: -off)? \w(?:[\w./-]*\w)?|` +
	`(?:apply -dry-run|apply|pin -write|status -check -pods|status)\b)( -[a-z])?`)

// Relayed adds the current run's flags to the gen commands in a message from the rendezvous or a machine. Those
// senders do not know the spec's file name. Do not use Relayed for gen's own messages.
func (f Formatter) Relayed(text string) string {
	return relayedCommandPattern.ReplaceAllStringFunc(text, func(found string) string {
		groups := relayedCommandPattern.FindStringSubmatch(found)
		words := strings.Fields(groups[2])
		hasFlags := groups[3] != "" // already formatted, as in a message from gen that the cluster has stored
		if hasFlags || slices.Equal(words, []string{"remove", "again"}) {
			return found
		}
		return groups[1] + f.Command(words...)
	})
}
