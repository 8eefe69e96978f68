// Package shell quotes words for a shell, and analyzes bash scripts without running them. Start reading at Quote and
// FindCalls.
package shell

import (
	"path"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// FindCalls returns the arguments of each call of program in a bash script. Options and run-time expansions, such as
// variables, are omitted. It returns nil if the script has a syntax error.
func FindCalls(text, program string) (calls [][]string) {
	file, err := syntax.NewParser(syntax.Variant(syntax.LangBash)).Parse(strings.NewReader(text), "")
	if err != nil {
		return nil
	}
	syntax.Walk(file, func(node syntax.Node) bool {
		command, is := node.(*syntax.CallExpr)
		if !is {
			return true
		}
		var words []string
		for _, arg := range command.Args {
			if word := unquoteWord(arg); !strings.HasPrefix(word, "-") {
				words = append(words, word)
			}
		}
		for i, word := range words {
			if i > 0 && !slices.Contains(wrapperCommands, path.Base(words[0])) {
				break
			}
			if i > 0 && strings.Contains(word, " ") { // a nested script, as in sh -c "..."
				calls = append(calls, FindCalls(word, program)...)
			} else if path.Base(word) == program {
				calls = append(calls, words[i+1:])
			}
		}
		return true
	})
	return calls
}

// wrapperCommands run the command or script that is passed in their arguments.
var wrapperCommands = strings.Fields("sudo doas su env nohup setsid exec time timeout nice systemd-run flock eval sh bash dash")

// unquoteWord returns the literal text of a shell word, without quotes or expansions.
func unquoteWord(word *syntax.Word) string {
	var text strings.Builder
	syntax.Walk(word, func(node syntax.Node) bool {
		switch part := node.(type) {
		case *syntax.Lit:
			text.WriteString(part.Value)
		case *syntax.SglQuoted:
			text.WriteString(part.Value)
		case *syntax.Word, *syntax.DblQuoted:
			return true
		}
		return false
	})
	return text.String()
}
