// Package shell quotes words for a shell, and says how a text runs a program in bash. It runs nothing.
package shell

import (
	"path"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// FindCalls returns the arguments of each call of a program in a text, without options. What bash puts in at run time, such as a variable,
// is left out. A text that bash cannot read runs nothing.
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
			if i > 0 && strings.Contains(word, " ") { // as in sh -c "..."
				calls = append(calls, FindCalls(word, program)...)
			} else if path.Base(word) == program {
				calls = append(calls, words[i+1:])
			}
		}
		return true
	})
	return calls
}

// wrapperCommands run a program or a script in their arguments.
var wrapperCommands = strings.Fields("sudo doas su env nohup setsid exec time timeout nice systemd-run flock eval sh bash dash")

// unquoteWord returns the text of a word without its quotes.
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
