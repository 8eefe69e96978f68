// Package shell says which programs a text runs in bash. It runs nothing.
package shell

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// Call is a program that a text runs.
type Call struct {
	// Name is the program's name without its folder.
	Name string
	// Args are its arguments. What bash puts in at run time, such as a variable, is left out.
	Args []string
}

// Words returns the arguments that are not options.
func (c Call) Words() []string {
	return slices.DeleteFunc(slices.Clone(c.Args), func(arg string) bool { return strings.HasPrefix(arg, "-") })
}

// Calls returns the programs that a text may run, in the order of the text. A text that bash cannot read runs none.
func Calls(text string) (calls []Call) {
	file, err := syntax.NewParser(syntax.Variant(syntax.LangBash)).Parse(strings.NewReader(text), "")
	if err != nil {
		return nil
	}
	syntax.Walk(file, func(node syntax.Node) bool {
		if command, is := node.(*syntax.CallExpr); is {
			calls = append(calls, callsOf(literals(command.Args))...)
		}
		return true
	})
	return calls
}

var (
	// starters run the program in their arguments.
	starters = []string{"sudo", "doas", "env", "nohup", "setsid", "exec", "command", "builtin", "time", "timeout", "nice", "ionice",
		"stdbuf", "systemd-run", "busybox", "chronic", "flock"}
	// withValue are options of starters that have a value as the next argument.
	withValue = []string{"-u", "-g", "-p", "-n", "-c", "-k", "-s", "-C", "--unit", "--property"}
	// noProgram matches an argument of a starter that is not the program: an option, a variable, a time.
	noProgram = regexp.MustCompile(`^-|^[A-Za-z_][A-Za-z0-9_]*=|^[0-9.]+[smhd]?$|^$`)
)

// callsOf returns a program with its arguments. For a program that starts others, it returns those.
func callsOf(args []string) []Call {
	for len(args) > 0 && slices.Contains(starters, path.Base(args[0])) {
		if query := len(args) > 1 && args[0] == "command" && strings.HasPrefix(args[1], "-"); query { // command -v
			break
		}
		args = args[1:]
		for len(args) > 0 && noProgram.MatchString(args[0]) {
			skip := 1
			if slices.Contains(withValue, args[0]) {
				skip = min(2, len(args))
			}
			args = args[skip:]
		}
	}
	if len(args) == 0 {
		return nil
	}
	call := Call{Name: path.Base(args[0]), Args: args[1:]}
	if text, is := call.script(); is {
		return Calls(text)
	}
	return []Call{call}
}

// script returns the text that a shell gets as an argument.
func (c Call) script() (text string, is bool) {
	switch c.Name {
	case "eval":
		return strings.Join(c.Args, " "), true
	case "sh", "bash", "dash", "su":
		for i, arg := range c.Args {
			if strings.HasPrefix(arg, "-") && !strings.HasPrefix(arg, "--") && strings.HasSuffix(arg, "c") && i+1 < len(c.Args) {
				return c.Args[i+1], true
			}
		}
	}
	return "", false
}

func literals(words []*syntax.Word) []string {
	out := make([]string, len(words))
	for i, word := range words {
		out[i] = literal(word)
	}
	return out
}

// escaped finds a backslash in front of a character.
var escaped = regexp.MustCompile(`\\(.)`)

// literal returns the text of a word without its quotes.
func literal(word *syntax.Word) string {
	var text strings.Builder
	add := func(part syntax.WordPart) {
		switch p := part.(type) {
		case *syntax.Lit:
			text.WriteString(escaped.ReplaceAllString(p.Value, "$1"))
		case *syntax.SglQuoted:
			text.WriteString(p.Value)
		}
	}
	for _, part := range word.Parts {
		if quoted, is := part.(*syntax.DblQuoted); is {
			for _, inner := range quoted.Parts {
				add(inner)
			}
			continue
		}
		add(part)
	}
	return text.String()
}
