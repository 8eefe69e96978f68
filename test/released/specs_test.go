package released_test

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/generate"
)

// refusedNow has the specs that a release accepted and today's gen refuses, each with the reason. The only good reason is that the
// machines of such a spec did not come up.
var refusedNow = map[string]string{}

// TestSpecsStayAccepted: NAME/specs.tar.gz has the examples and golden specs of a release, with the files that they name. Examples
// whose profile only the end-to-end tests write are left out. NAME/*.yaml are further specs that the release accepted.
func TestSpecsStayAccepted(t *testing.T) {
	archives := glob(t, ".", "*/specs.tar.gz")
	if len(archives) != len(glob(t, ".", strings.Repeat("[0-9a-f]", 7)+"*")) {
		t.Fatalf("only these releases have their specs: %v", archives)
	}
	for _, archive := range archives {
		release := filepath.Dir(archive)
		t.Run(release, func(t *testing.T) {
			t.Parallel()
			folder := t.TempDir()
			if out, err := exec.Command("tar", "-xzf", archive, "-C", folder).CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			inputs := slices.Concat(glob(t, folder, "examples/*/*.yaml"), glob(t, folder, "test/golden/*/cluster.yaml"))
			if len(inputs) < 19 {
				t.Fatalf("only %d specs", len(inputs))
			}
			for _, file := range append(inputs, glob(t, release, "*.yaml")...) {
				name := strings.Replace(file, folder, release, 1)
				switch refusals, reason := refusalsOf(t, file), refusedNow[name]; {
				case len(refusals) > 0 && reason == "":
					t.Errorf("%s is refused now:\n%s", name, strings.Join(refusals, "\n"))
				case len(refusals) == 0 && reason != "":
					t.Errorf("%s is accepted: take it out of refusedNow", name)
				}
			}
		})
	}
}

// refusalsOf returns the errors of a spec, or of a profile among the examples.
func refusalsOf(t *testing.T, file string) (refusals []string) {
	t.Helper()
	var problems problem.List
	var err error
	if filepath.Base(filepath.Dir(file)) == "profiles" {
		_, err = generate.CheckProfile(file, &problems)
	} else {
		_, err = generate.FromFile(file, generate.ForTests(), &problems)
	}
	must(t, err)
	for _, p := range problems.Sorted() {
		if p.Severity == problem.Error {
			refusals = append(refusals, p.String())
		}
	}
	return refusals
}
