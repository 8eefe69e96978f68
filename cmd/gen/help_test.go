package main

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"
)

func allCommands() *cobra.Command {
	s := newServices(released(""))
	root := newRoot(s)
	addCobrasCommands(s, root)
	return root
}

func helpOf(t *testing.T, words ...string) string {
	t.Helper()
	var text strings.Builder
	if code := printingTo(&text, &text).run(t.Context(), append(words, "-help")); code != exitGood {
		t.Fatalf("%s: exit code %d\n%s", words, code, &text)
	}
	return text.String()
}

// TestHelp: the help lists each command, and each of its flags with one dash.
func TestHelp(t *testing.T) {
	t.Parallel()
	var all strings.Builder
	printingTo(&all, &all).run(t.Context(), []string{"help", "all"})
	overview := all.String()
	for _, c := range allCommands().Commands() {
		if !c.Hidden && !strings.Contains(overview, "\n  "+c.Name()+" ") {
			t.Errorf("%s is in no group: add it in addCommands", c.Name())
		}
		rare := slices.Contains([]string{"schema", "prune", "rendezvous", "licenses"}, c.Name())
		if !c.Hidden && strings.Contains(helpOf(t), "\n  "+c.Name()+" ") == rare {
			t.Errorf("%s is rarely needed: %v, but the main help is\n%s", c.Name(), rare, helpOf(t))
		}
		help := helpOf(t, c.Name())
		for _, f := range visibleFlags(c) {
			if !regexp.MustCompile(`(?m)^  -` + f.Name + ` `).MatchString(help) {
				t.Errorf("the help of %s lacks -%s:\n%s", c.Name(), f.Name, help)
			}
		}
	}
}

// TestEveryResultAsJSON: only commands that print a file or open a session lack -json.
func TestEveryResultAsJSON(t *testing.T) {
	t.Parallel()
	without := []string{"schema", "rendezvous", "licenses", "completion", "help", "ssh", "console"}
	for _, c := range allCommands().Commands() {
		if !c.Hidden && c.Flags().Lookup("json") == nil && !slices.Contains(without, c.Name()) {
			t.Errorf("%s lacks -json: call formatFlag and printResult", c.Name())
		}
	}
}

// flagRow matches a flag in a help text, with all lines of its description.
var flagRow = regexp.MustCompile(`(?m)^  -.*\n(?:   .*\n)*`)

// sharedRows returns the rows of the flags that many commands have. gen status has all of them.
func sharedRows(t *testing.T) []string {
	t.Helper()
	names := []string{"-json", "-local", "-real", "-secrets", "-spec", "-strict", "-via"}
	rows := flagRow.FindAllString(helpOf(t, "status"), -1)
	return slices.DeleteFunc(rows, func(row string) bool { return !slices.Contains(names, strings.Fields(row)[0]) })
}

// TestCommandsPage: the page lists today's commands and shared flags. make docs rewrites it with -update.
func TestCommandsPage(t *testing.T) {
	t.Parallel()
	const file = "../../docs/reference/generated/commands.md"
	intro, err := os.ReadFile("commands.md")
	if err != nil {
		t.Fatal(err)
	}
	var index strings.Builder
	root := allCommands()
	for _, group := range root.Groups() {
		var names []string
		for _, c := range commandsInGroup(root, group) {
			names = append(names, "`"+c.Name()+"`")
		}
		fmt.Fprintf(&index, "| %s | %s |\n", group.Title, strings.Join(names, ", "))
	}
	want := strings.NewReplacer("INDEX\n", index.String(), "SHARED\n", strings.Join(sharedRows(t), "")).Replace(string(intro))
	if *update {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(file); err != nil || string(got) != want {
		t.Errorf("docs/reference/generated/commands.md is not current: run make docs (%v)", err)
	}
}

func TestHelpNamesTheValueOfEachFlag(t *testing.T) {
	t.Parallel()
	for _, c := range allCommands().Commands() {
		for _, f := range visibleFlags(c) {
			syntax := flagSyntax(f)
			takesFile := regexp.MustCompile(`\b(this|the)( new| secrets)? file\b`).MatchString(f.Usage)
			if strings.HasSuffix(syntax, " VALUE") || (takesFile && strings.HasSuffix(syntax, " NAME")) {
				t.Errorf("gen %s %s: add the flag to valueNames", c.Name(), syntax)
			}
		}
	}
}

func TestHelpFitsEightyColumns(t *testing.T) {
	t.Parallel()
	topics := [][]string{{"all"}, {"spec"}, {"image"}, {"spec.nodes"}, {"virtualIP"}, {"spec.system"}, {"spec.kubernetes"}}
	for _, c := range allCommands().Commands() {
		topics = append(topics, []string{c.Name()})
	}
	for _, topic := range topics {
		var text strings.Builder
		code := printingTo(&text, &text).run(t.Context(), append([]string{"help"}, topic...))
		for line := range strings.SplitSeq(text.String(), "\n") {
			if code != exitGood || utf8.RuneCountInString(line) > 80 {
				t.Errorf("gen help %s exits with %d, and prints %q", topic, code, line)
			}
		}
	}
}
