package main

import (
	"cmp"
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
	"github.com/spf13/pflag"
	"mvdan.cc/sh/v3/shell"

	"muster/internal/base/hint"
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
	if !is || !slices.Contains([]string{"command", "commandAsRoot", "Command",
		"Quoted"}, method.Sel.Name) || fmt.Sprint(method.X) == "exec" {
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
	from := servicesFor(clusterSelection{bases: []string{"my base.yaml"}, spec: "prod (new).yaml", specFlagSet: true, secrets: "$a,b",
		out: "out;2", outFlagSet: true,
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
			if c.Flags().Lookup(flag) != nil && !kept && !slices.Contains(words, "-"+flag) && !slices.Contains(words, "-cluster") {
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
	piped := servicesFor(clusterSelection{spec: standardInput, specFlagSet: true, secrets: "/dev/fd/63"}, io.Discard).hints
	if got := piped.command("status"); !strings.HasSuffix(got, " status -spec <(COMMAND) -secrets <(COMMAND)") {
		t.Error(got)
	}
	s := servicesFor(clusterSelection{spec: "prod.yaml"}, io.Discard)
	s.proc.getenv = environment{specEnvVar: "prod.yaml", project.SecretsEnvVar: "vault/prod"}.get
	if got := s.hints.commandAsRoot("serve"); !strings.HasSuffix(got, " serve -spec prod.yaml -secrets vault/prod") {
		t.Error(got)
	}
}

// Without -spec, a pasted hint would erase the node of that name in cluster.yaml.
func TestReinstallHintsNameTheSpec(t *testing.T) {
	t.Parallel()
	hints := servicesFor(clusterSelection{spec: "staging.yaml", specFlagSet: true}, io.Discard).hints
	want := regexp.MustCompile(`^sudo \S+ serve -reinstall n1.lan -spec staging.yaml$`)
	if got := hints.format("serve", "-reinstall", "n1.lan"); !want.MatchString(got) {
		t.Error(got)
	}
}

// textIn returns the text of a string literal, or of a concatenation with %s in place of each other operand.
func textIn(n ast.Node) (string, bool) {
	sum, isSum := n.(*ast.BinaryExpr)
	if !isSum || sum.Op != token.ADD {
		return stringIn(n)
	}
	left, hasLeft := textIn(sum.X)
	right, hasRight := textIn(sum.Y)
	return cmp.Or(left, "%s") + cmp.Or(right, "%s"), hasLeft || hasRight
}

// commandInText matches the name of a command, with the text around it that can make it a suggestion. A bare name, as
// in "gen apply does not know", is only a mention.
var commandInText = regexp.MustCompile("(`|(?i:\\b(?:run|running|rerun|see|use|try|type|with) )|\n +)?\\bgen ([a-z]+)" +
	`( -[a-z]| %| [A-Z]{3}| (?:nodes|pools)/)?`)

// spelledOut returns the first suggestion in a text of a command that acts on a spec, or "".
func spelledOut(text string, root *cobra.Command) string {
	text = strings.ReplaceAll(text, "gen mirror -serve", "") // it reads no spec
	for _, found := range commandInText.FindAllStringSubmatch(text, -1) {
		c, _, _ := root.Find(found[2:3])
		if c != root && flagsOf(c)["spec"] != nil && found[1]+found[3] != "" {
			return found[0]
		}
	}
	return ""
}

// noFormatter has the parts of the source whose texts are not printed by a run with a spec.
var noFormatter = []string{
	"internal/rendezvous/",                     // see TestRelayedCommands
	"internal/base/hint/",                      // its pattern for those texts
	"arguments.go",                             // the advice for an unknown command, whose flags are not parsed
	"sitemirror/handler.go",                    // gen mirror -serve has no spec
	"sitemirror/server.go",                     // likewise
	"internal/render/pxe/",                     // files in out/, which do not depend on the name of the spec
	"internal/render/installsh/",               // likewise
	"internal/operate/apply/change/effects.go", // the table in docs/reference/changes.md
}

// TestNoCommandAsText: a command that a message spells out would act on the cluster in cluster.yaml.
func TestNoCommandAsText(t *testing.T) {
	t.Parallel()
	root := allCommands()
	for text, isSuggestion := range map[string]bool{
		"gen revoke %[1]s revokes its boot config": true, "then run gen apply": true, "or `gen backup`": true,
		"to resume:\n  gen apply":   true,
		"gen remove -off does that": true, "gen apply does not know this": false, "run gen init": false,
	} {
		if found := spelledOut(text, root); (found != "") != isSuggestion {
			t.Errorf("in %q the test finds %q", text, found)
		}
	}
	var help strings.Builder
	for _, c := range append(root.Commands(), root) {
		help.WriteString(c.Use + c.Short + c.Long + c.Example)
		c.Flags().VisitAll(func(f *pflag.Flag) { help.WriteString(f.Usage) })
	}
	tags := map[ast.Node]bool{}
	inspectSources(t, func(place token.Position, n ast.Node) {
		if field, isField := n.(*ast.Field); isField && field.Tag != nil {
			tags[field.Tag] = true
		}
		text, _ := textIn(n)
		found := spelledOut(text, root)
		isExempt := func(part string) bool { return strings.Contains(filepath.ToSlash(place.Filename), part) }
		isHelp := func() bool {
			return !slices.ContainsFunc(strings.Split(text, "%s"), func(part string) bool { return !strings.Contains(help.String(), part) })
		}
		if found != "" && !tags[n] && !slices.ContainsFunc(noFormatter, isExempt) && (filepath.Dir(place.Filename) != "." || !isHelp()) {
			t.Errorf("%s: %q spells out a command: pass its words to the hint.Formatter of the run", place, found)
		}
	})
}

// TestRelayedCommands: gen adds the spec to each command that the rendezvous suggests.
func TestRelayedCommands(t *testing.T) {
	t.Parallel()
	root := allCommands()
	formatted := hint.Formatter(func(...string) string { return "COMMAND" })
	verb := regexp.MustCompile(`%(\[\d])?s`)
	found := 0
	inspectSources(t, func(place token.Position, n ast.Node) {
		text, _ := textIn(n)
		if !strings.Contains(filepath.ToSlash(place.Filename), noFormatter[0]) || spelledOut(text, root) == "" {
			return
		}
		found++
		if left := spelledOut(formatted.Relayed(verb.ReplaceAllString(text, "w1")), root); left != "" {
			t.Errorf("%s: hint.Formatter.Relayed does not know %q", place, left)
		}
	})
	if found < 10 {
		t.Errorf("only %d commands were found", found)
	}
}

// TestEveryCodeIsUsed: docs/reference/generated/codes.md lists no code that gen never reports.
func TestEveryCodeIsUsed(t *testing.T) {
	t.Parallel()
	var declared []string
	used := map[string]bool{}
	inspectSources(t, func(place token.Position, n ast.Node) {
		switch n := n.(type) {
		case *ast.ValueSpec:
			if filepath.Base(filepath.Dir(place.Filename)) == "code" {
				declared = append(declared, n.Names[0].Name)
			}
		case *ast.SelectorExpr:
			if pkg, isName := n.X.(*ast.Ident); isName && pkg.Name == "code" {
				used[n.Sel.Name] = true
			}
		}
	})
	if unused := slices.DeleteFunc(slices.Clone(declared),
		func(name string) bool { return used[name] }); len(unused) > 0 || declared == nil {
		t.Errorf("of %d codes, these are unused: %v", len(declared), unused)
	}
}
