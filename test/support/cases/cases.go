// Package cases reads the cases of rules, which are in testdata/*.txt of the packages spec and advice. Only tests use it.
package cases

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Case is one mistake, or one spec that looks like a mistake and is right.
type Case struct {
	// Head has the lines that stay when the file is rewritten.
	Head string
	// Rule is the name of the function that finds the mistake.
	Rule, Name string
	// Several is true if the mistake may give any number of problems.
	Several bool
	// Want are the problems.
	Want  []string
	edits []edit
}

type edit struct{ old, new []string }

var caseHead = regexp.MustCompile(`^== (\w+)( \*)?: (.+)$`)

// Read returns the cases of a file, and what is written before the first one.
func Read(t *testing.T, file string) (intro string, cases []Case) {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for i, line := range strings.Split(string(data), "\n") {
		if m := caseHead.FindStringSubmatch(line); m != nil {
			cases = append(cases, Case{Rule: m[1], Several: m[2] != "", Name: m[3]})
		}
		if len(cases) == 0 {
			intro += line + "\n"
			continue
		}
		c := &cases[len(cases)-1]
		if line != "" && !strings.HasPrefix(line, "> ") {
			c.Head += line + "\n"
		}
		switch sign, rest, _ := strings.Cut(line, " "); sign {
		case "-":
			if last := len(c.edits) - 1; last < 0 || len(c.edits[last].new) > 0 {
				c.edits = append(c.edits, edit{})
			}
			c.edits[len(c.edits)-1].old = append(c.edits[len(c.edits)-1].old, rest)
		case "+":
			c.insert(rest)
		case ">":
			c.Want = append(c.Want, rest)
		case "", "==":
		default:
			t.Fatalf("%s:%d: what is %q?", file, i+1, line)
		}
	}
	return intro, cases
}

// insert adds a + line to the last edit. The line replaces "# more" if there is no edit yet, or if it is indented and
// the last edit is not.
func (c *Case) insert(line string) {
	own := strings.HasPrefix(line, "  ")
	if last := len(c.edits) - 1; last >= 0 && (!own || strings.HasPrefix(c.edits[last].old[0], "  ")) {
		c.edits[last].new = append(c.edits[last].new, line)
		return
	}
	c.edits = append(c.edits, edit{old: []string{"  # more"}, new: []string{line}})
}

// Apply returns the base with the edits of the case.
func (c Case) Apply(t *testing.T, base string) string {
	t.Helper()
	for _, e := range c.edits {
		old := strings.Join(e.old, "\n")
		if n := strings.Count(base, old); n != 1 {
			t.Fatalf("%s, %s: %q is %d times in the base", c.Rule, c.Name, old, n)
		}
		base = strings.Replace(base, old, strings.Join(e.new, "\n"), 1)
	}
	return base
}

// Compare wants exactly the problems of the case, and one for one mistake.
func (c Case) Compare(t *testing.T, got []string) {
	t.Helper()
	if !slices.Equal(got, c.Want) {
		t.Errorf("%s: %s\n got %s\nwant %s", c.Rule, c.Name, strings.Join(got, "\n     "), strings.Join(c.Want, "\n     "))
	}
	if len(got) != 1 && !c.Several {
		t.Errorf("%s: %s: one mistake gave %d problems", c.Rule, c.Name, len(got))
	}
}

// CompareWithout gets the problems with and without the rule of the case. None may be reported again. If the case allows
// several problems, at least one has to go.
func (c Case) CompareWithout(t *testing.T, with, without []string) {
	t.Helper()
	left := slices.DeleteFunc(slices.Clone(without), func(p string) bool { return !slices.Contains(with, p) })
	if len(left) > 0 && !(c.Several && len(left) < len(with)) {
		t.Errorf("%s: %s: without the rule, this is still reported: %s", c.Rule, c.Name, strings.Join(left, "\n"))
	}
}

// Text returns the case as the file has it, with other problems.
func (c Case) Text(problems []string) string {
	text := "\n" + c.Head
	for _, p := range problems {
		text += "> " + p + "\n"
	}
	return text
}
