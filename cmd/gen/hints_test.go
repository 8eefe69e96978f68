package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"mvdan.cc/sh/v3/shell"

	"muster/internal/base/problem"
	"muster/internal/project"
)

// paste reads a line as a shell and gen do, and runs nothing.
func paste(line string) (*workspace, *cobra.Command, error) {
	words, err := shell.Fields(line, func(string) string { return "" })
	if err != nil {
		return nil, nil, err
	}
	s := newServices(released(""))
	root := newRoot(s)
	addCobrasCommands(s, root)
	args, _, err := normalise(root, words[1:])
	if err != nil {
		return nil, nil, err
	}
	c, args, err := root.Find(args)
	if err != nil {
		return nil, nil, err
	}
	if err := c.ParseFlags(args); err != nil {
		return nil, nil, err
	}
	return s.files, c, c.ValidateArgs(c.Flags().Args())
}

// inspectSources visits the syntax of all code that can print a hint.
func inspectSources(t *testing.T, visit func(place token.Position, n ast.Node)) {
	t.Helper()
	files := token.NewFileSet()
	for _, top := range []string{".", "../../internal"} {
		err := filepath.WalkDir(top, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
			if err != nil {
				return err
			}
			for n := range ast.Preorder(file) {
				visit(files.Position(n.Pos()), n)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func stringIn(n ast.Node) (string, bool) {
	literal, is := n.(*ast.BasicLit)
	if !is || literal.Kind != token.STRING {
		return "", false
	}
	text, err := strconv.Unquote(literal.Value)
	return text, err == nil
}

// hintIn returns the words of a call that makes a hint, with an awkward word for each that is not constant.
func hintIn(n ast.Node) (words []string) {
	call, is := n.(*ast.CallExpr)
	if !is {
		return nil
	}
	method, is := call.Fun.(*ast.SelectorExpr)
	if !is || !slices.Contains([]string{"command", "commandAsRoot", "Command"}, method.Sel.Name) || fmt.Sprint(method.X) == "exec" {
		return nil
	}
	for i, argument := range call.Args {
		word, constant := stringIn(argument)
		if !constant && i == 0 {
			return nil
		}
		if !constant {
			word = "it's a $word"
		}
		words = append(words, word)
	}
	return words
}

// TestHintsCanBePasted: gen accepts each hint that the code makes, and it means the cluster of the run that has printed it.
func TestHintsCanBePasted(t *testing.T) {
	t.Parallel()
	from := servicesFor(selection{bases: []string{"my base.yaml"}, spec: "prod (new).yaml", specNamed: true, secrets: "$a,b", out: "out;2",
		via: []string{"[::1]:7443", "127.0.0.1"}}, io.Discard).hints
	found := 0
	inspectSources(t, func(place token.Position, n ast.Node) {
		words := hintIn(n)
		if words == nil {
			return
		}
		found++
		line := from.command(words...)
		got, c, err := paste(line)
		if err != nil {
			t.Errorf("%s: %s: %v", place, line, err)
			return
		}
		for flag, kept := range map[string]bool{"spec": slices.Equal(got.specFlagValues, from.specFiles()),
			"secrets": got.secrets == from.secrets, "via": slices.Equal(got.via, from.via),
			"out": got.out == from.out || c.Name() == "golden"} {
			if c.Flags().Lookup(flag) != nil && !kept && !slices.Contains(words, "-"+flag) {
				t.Errorf("%s: %s loses -%s", place, line, flag)
			}
		}
	})
	if found < 40 {
		t.Errorf("only %d hints were found", found)
	}
}

// TestCommandsInTexts: gen accepts the examples in its help, and knows each flag that a message writes behind a command.
func TestCommandsInTexts(t *testing.T) {
	t.Parallel()
	example := regexp.MustCompile(`(?m)^  (gen( [^\s|>#]+)+)`)
	withFlag := regexp.MustCompile(`\bgen ([a-z]+) -([a-z][a-z-]+)`)
	root := allCommands()
	inspectSources(t, func(place token.Position, n ast.Node) {
		text, _ := stringIn(n)
		for _, found := range example.FindAllStringSubmatch(text, -1) {
			if _, _, err := paste(found[1]); err != nil {
				t.Errorf("%s: %s: %v", place, found[1], err)
			}
		}
		for _, found := range withFlag.FindAllStringSubmatch(text, -1) {
			if c, _, _ := root.Find(found[1:2]); flagsOf(c)[found[2]] == nil {
				t.Errorf("%s: there is no %s", place, found[0])
			}
		}
	})
}

func TestHintsForPipesAndSudo(t *testing.T) {
	t.Parallel()
	piped := servicesFor(selection{spec: standardInput, specNamed: true, secrets: "/dev/fd/63"}, io.Discard).hints
	if got := piped.command("status"); !strings.HasSuffix(got, " status -spec <(COMMAND) -secrets <(COMMAND)") {
		t.Error(got)
	}
	s := servicesFor(selection{spec: "prod.yaml"}, io.Discard)
	s.proc.getenv = environment{specVariable: "prod.yaml", project.SecretsVariable: "vault/prod"}.get
	if got := s.hints.commandAsRoot("serve"); !strings.HasSuffix(got, " serve -spec prod.yaml -secrets vault/prod") {
		t.Error(got)
	}
}

// TestWarningNamesTheSpec: without -spec, the pasted command would revoke a pool of the cluster in cluster.yaml.
func TestWarningNamesTheSpec(t *testing.T) {
	t.Parallel()
	var said strings.Builder
	var problems problem.List
	problems.Warnf(problem.At{}, "", "run gen revoke pools/gpu")
	s := servicesFor(selection{spec: "staging.yaml", specNamed: true}, &said)
	err := s.files.print(&problems, nil, false)
	if err != nil || !strings.Contains(said.String(), " revoke pools/gpu -spec staging.yaml\n") {
		t.Error(said.String(), err)
	}
}

func TestRemedyNamesTheSpec(t *testing.T) {
	t.Parallel()
	var said strings.Builder
	var problems problem.List
	problems.Errorf(problem.At{}, "run gen pin, and add its line", "the digest is unknown")
	s := servicesFor(selection{spec: "staging.yaml", specNamed: true}, &said)
	err := s.files.print(&problems, nil, false)
	if err != nil || !strings.Contains(said.String(), "run "+self()+" pin -spec staging.yaml, and") {
		t.Error(said.String(), err)
	}
}

// Without -spec, a pasted hint would erase the node of that name in cluster.yaml.
func TestReinstallHintsNameTheSpec(t *testing.T) {
	t.Parallel()
	o := servicesFor(selection{spec: "staging.yaml", specNamed: true}, io.Discard).hints
	want := regexp.MustCompile("^erase it with `sudo \\S+ serve -reinstall n1.lan -spec staging.yaml`\\.$")
	for _, text := range []string{"erase it with `gen serve -reinstall n1.lan`.", "erase it with gen serve -reinstall n1.lan."} {
		if got := o.withThisSpec(text); !want.MatchString(got) {
			t.Errorf("%s becomes %s", text, got)
		}
	}
}
