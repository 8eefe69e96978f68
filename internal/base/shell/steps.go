package shell

import (
	"path"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// step is a simple command of a script, an assignment, or the definition of a function.
type step struct {
	// program is the command's name. For other steps, it is one of the constants below, or empty.
	program string
	// isRelative is true if the command is a path that starts at the current directory, such as ./install.sh.
	isRelative bool
	// args are the command's arguments, or the names that the step defines. Expansions are omitted.
	args []string
	// files are the targets of redirections.
	files []string
	// reads are the variables that the step expands. readsUnknown is true if the script sets one of them nowhere.
	reads        []string
	readsUnknown bool
	// subshells have the steps of pipelines, substitutions and parentheses. Their state never reaches the script's shell.
	subshells [][]step
}

const (
	assignsVariable = "="
	definesFunction = "function"
)

// parseSteps returns a script's steps in the order of its text, with all branches. It returns nil if the script has a
// syntax error.
func parseSteps(text string) []step {
	file, err := syntax.NewParser(syntax.Variant(syntax.LangBash)).Parse(strings.NewReader(text), "")
	if err != nil {
		return nil
	}
	steps := functions{}.steps(file.Stmts...)
	markUnknownVariables(steps, steps)
	return steps
}

func markUnknownVariables(steps, script []step) {
	isUnknown := func(name string) bool { return mayComeFromFile(name) && !anyStep(script, defines(name), never) }
	for i, s := range steps {
		steps[i].readsUnknown = slices.ContainsFunc(s.reads, isUnknown)
		for _, inner := range s.subshells {
			markUnknownVariables(inner, script)
		}
	}
}

// functions has the bodies of the functions that a script has defined so far and has not called yet.
type functions map[string]*syntax.Stmt

func (f functions) steps(statements ...*syntax.Stmt) (all []step) {
	for _, statement := range statements {
		own := f.commandSteps(statement.Cmd)
		for _, redirect := range statement.Redirs {
			own = slices.Insert(own, 0, f.redirectStep(redirect))
		}
		if statement.Background {
			own = []step{{subshells: [][]step{own}}}
		}
		all = append(all, own...)
	}
	return all
}

func (f functions) redirectStep(redirect *syntax.Redirect) step {
	s := f.expansions(redirect)
	switch redirect.Op {
	case syntax.Hdoc, syntax.DashHdoc, syntax.WordHdoc, syntax.DplIn, syntax.DplOut:
	default:
		s.files = []string{unquoteWord(redirect.Word)}
	}
	return s
}

func (f functions) commandSteps(command syntax.Command) []step {
	switch c := command.(type) {
	case nil:
		return nil
	case *syntax.CallExpr:
		return f.callSteps(c)
	case *syntax.DeclClause:
		return []step{f.declarationStep(c)}
	case *syntax.FuncDecl:
		f[c.Name.Value] = c.Body
		return []step{{program: definesFunction, args: []string{c.Name.Value}}}
	case *syntax.Subshell:
		return []step{{subshells: [][]step{f.steps(c.Stmts...)}}}
	case *syntax.BinaryCmd:
		if c.Op == syntax.Pipe || c.Op == syntax.PipeAll {
			return []step{{subshells: [][]step{f.steps(c.X), f.steps(c.Y)}}}
		}
		return f.steps(c.X, c.Y)
	}
	return f.compoundSteps(command)
}

// compoundSteps returns the steps of a block, condition or loop, which runs in the script's own shell.
func (f functions) compoundSteps(command syntax.Command) (all []step) {
	syntax.Walk(command, func(node syntax.Node) bool {
		switch n := node.(type) {
		case *syntax.Stmt:
			all = append(all, f.steps(n)...)
		case *syntax.Word:
			all = append(all, f.expansions(n))
		case *syntax.WordIter:
			loop := f.expansions(n)
			loop.program = assignsVariable
			loop.args = []string{n.Name.Value}
			all = append(all, loop)
		default:
			return true
		}
		return false
	})
	return all
}

func (f functions) callSteps(call *syntax.CallExpr) []step {
	s := f.expansions(call)
	if len(call.Args) == 0 {
		s.program = assignsVariable
		for _, assignment := range call.Assigns {
			s.args = append(s.args, assignment.Name.Value)
		}
		return []step{s}
	}
	words := call.Args
	if len(words) > 1 && slices.Contains([]string{"builtin", "command", "sudo"}, words[0].Lit()) {
		words = words[1:]
	}
	s.program = path.Base(unquoteWord(words[0]))
	s.isRelative = strings.Contains(words[0].Lit(), "/") && !path.IsAbs(words[0].Lit())
	if s.program == "." && words[0].Lit() != "." { // the name comes from an expansion
		s.program = "$"
	}
	for _, word := range words[1:] {
		s.args = append(s.args, unquoteWord(word))
	}
	if s.program == "read" {
		s.program = assignsVariable
	}
	body, isFunction := f[s.program]
	if !isFunction {
		return []step{s}
	}
	delete(f, s.program) // one call shows all that it changes, and a function may call itself
	return append([]step{s}, f.steps(body)...)
}

// declarationStep returns the step of export, declare, readonly or local.
func (f functions) declarationStep(declaration *syntax.DeclClause) step {
	s := f.expansions(declaration)
	s.program = assignsVariable
	if declaration.Variant.Value == "export" {
		s.program = "export"
	}
	for _, arg := range declaration.Args {
		switch {
		case arg.Name != nil:
			s.args = append(s.args, arg.Name.Value)
		case strings.HasPrefix(arg.Value.Lit(), "-") && strings.Contains(arg.Value.Lit(), "x"):
			s.program = "export"
		}
	}
	return s
}

// expansions returns a step with the variables and the command substitutions in a node.
func (f functions) expansions(root syntax.Node) (s step) {
	syntax.Walk(root, func(node syntax.Node) bool {
		switch n := node.(type) {
		case *syntax.ParamExp:
			s.reads = append(s.reads, n.Param.Value)
		case *syntax.CmdSubst:
			s.subshells = append(s.subshells, f.steps(n.Stmts...))
			return false
		case *syntax.ProcSubst:
			s.subshells = append(s.subshells, f.steps(n.Stmts...))
			return false
		}
		return true
	})
	return s
}

// anyStep reports whether a step matches, also in a subshell. It stops searching a shell after a step for which
// ends is true.
func anyStep(steps []step, matches, ends func(step) bool) bool {
	for _, s := range steps {
		if matches(s) || slices.ContainsFunc(s.subshells, func(inner []step) bool { return anyStep(inner, matches, ends) }) {
			return true
		}
		if ends(s) {
			return false
		}
	}
	return false
}

func never(step) bool { return false }

// Outline returns the names of a script's first command, and of the later commands that change the shell's state. The
// first name is "" if the script does not start with a plain command. Unlike the rest of a script, the names are not
// secrets.
func Outline(text string) []string {
	steps := slices.DeleteFunc(parseSteps(text), func(s step) bool { return s.program == "" && len(s.subshells) == 0 })
	names := []string{""}
	for i, s := range steps {
		name := s.program
		if name == "." {
			name = "source"
		}
		switch {
		case !plainName.MatchString(name):
		case i == 0:
			names[0] = name
		case len(changesOf(s, steps[:i])) > 0:
			names = append(names, name)
		}
	}
	return names
}
