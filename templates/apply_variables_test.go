package templates

import (
	"bytes"
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"mvdan.cc/sh/v3/syntax"
)

var lowerCaseName = regexp.MustCompile(`^[a-z][a-z0-9_]*$`)

// variablesIn returns the variables in lower case that scripts read, and those that they assign. TestVariables has
// those in upper case.
func variablesIn(t *testing.T, files ...string) (read, assigned map[string]bool) {
	read, assigned = map[string]bool{}, map[string]bool{}
	inArithmetic := func(expressions ...syntax.ArithmExpr) {
		for _, e := range expressions {
			if word, is := e.(*syntax.Word); is {
				read[word.Lit()] = true
			}
		}
	}
	for _, file := range files {
		parsed, err := syntax.NewParser().Parse(bytes.NewReader(embedded(file)), file)
		must(t, err)
		syntax.Walk(parsed, func(n syntax.Node) bool {
			switch n := n.(type) {
			case *syntax.ParamExp:
				read[n.Param.Value] = true
				inArithmetic(n.Index)
			case *syntax.ArithmCmd:
				inArithmetic(n.X)
			case *syntax.UnaryArithm:
				inArithmetic(n.X)
			case *syntax.BinaryArithm:
				inArithmetic(n.X, n.Y)
			case *syntax.Assign:
				if n.Name != nil {
					assigned[n.Name.Value] = true
				}
			case *syntax.WordIter:
				assigned[n.Name.Value] = true
			case *syntax.CallExpr:
				if len(n.Args) > 0 && (n.Args[0].Lit() == "read" || n.Args[0].Lit() == "mapfile") {
					for _, word := range n.Args[1:] {
						assigned[word.Lit()] = true
					}
				}
			}
			return true
		})
	}
	maps.DeleteFunc(read, func(name string, _ bool) bool { return !lowerCaseName.MatchString(name) })
	return read, assigned
}

// set -u does not notice a misspelt array, which bash takes for an empty one. Package apply compares the same lists with
// its code.
func TestApplyVariables(t *testing.T) {
	t.Parallel()
	jobs := []string{"scripts/apply.sh", "scripts/job.sh", "scripts/removal.sh", "scripts/add-mounts.sh", "scripts/crd-upgrades.sh",
		"scripts/disk-users.sh"}
	for _, s := range ApplySteps {
		if s.Phase == "apply" {
			jobs = append(jobs, "scripts/"+s.ID()+".sh")
		}
	}
	for list, test := range map[string]struct{ declared, files, shared []string }{
		"JobVariables": {JobVariables, jobs, []string{"scripts/apply.sh", "scripts/job.sh", "scripts/room.sh",
			"scripts/prepare/volumes.sh", "scripts/prepare/mounts.sh"}},
		"CallVariables": {CallVariables, []string{"scripts/calls.sh", "scripts/missing-downloads.sh", "scripts/list-updates.sh",
			"scripts/room.sh"}, []string{"scripts/missing-downloads.sh", "scripts/room.sh"}},
	} {
		var want []string
		for _, v := range test.declared {
			want = append(want, strings.TrimSuffix(v, "[]"))
		}
		got := map[string]bool{}
		for _, file := range test.files {
			read, _ := variablesIn(t, file)
			_, assigned := variablesIn(t, append(test.shared, file)...)
			for name := range read {
				got[name] = got[name] || !assigned[name] || slices.Contains(want, name)
			}
		}
		maps.DeleteFunc(got, func(_ string, fromGen bool) bool { return !fromGen })
		slices.Sort(want)
		if diff := cmp.Diff(want, slices.Sorted(maps.Keys(got))); diff != "" {
			t.Errorf("%s (-) are not what the scripts read without assigning it (+):\n%s", list, diff)
		}
	}
}

func TestApplyFailsOnAVariableThatIsNotSet(t *testing.T) {
	t.Parallel()
	job, err := ApplyScript("apt")
	must(t, err)
	functions, _, _ := strings.Cut(string(job), "set -o pipefail\n")
	for _, script := range []string{functions, string(ApplyCalls())} {
		bash := exec.Command("bash")
		bash.Stdin = strings.NewReader(script + `echo "$manager$HTTP_PROXY${#packages[@]}"; echo "$manger"`)
		if out, err := bash.CombinedOutput(); err == nil || !regexp.MustCompile("^0\n.*manger: unbound").Match(out) {
			t.Errorf("%v: %s", err, out)
		}
	}
}
