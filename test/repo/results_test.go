package repo_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// clone is a small repository with the scripts that keep track of what has passed. Its case A_B has passed with the
// commit that is checked out.
type clone struct {
	t   *testing.T
	dir string
}

const harness = `package e2e
import "math/rand"
const limit = 10 // a comment
type site struct{}
func (site) ServeHTTP() { print("serves") }
func (site) boot() { rand.Intn(limit) }
func (site) wipe() { print("wipes") }
func TestMain() { print("prepares") }
func TestA_B() { site{}.boot(); page("../../docs/nodes.md") }
func TestA_C() { site{}.wipe(); page("other.md") }`

func newClone(t *testing.T) clone {
	t.Helper()
	c := clone{t, t.TempDir()}
	for _, folder := range []string{"mk", "test/tools/reach"} {
		if err := os.CopyFS(filepath.Join(c.dir, folder), os.DirFS("../../"+folder)); err != nil {
			t.Fatal(err)
		}
	}
	c.must(`git init -q -b main
		git config user.name Test
		git config user.email test@example.com
		mkdir -p docs internal/plan/testdata test/e2e/results
		touch README.md docs/other.md internal/plan/{plan.go,plan_test.go,testdata/rules.txt}
		printf 'Text.\n\140\140\140\ngen status\n\140\140\140\n' >docs/nodes.md
		echo '` + harness + `' >test/e2e/a_test.go
		printf 'first second third:\n\t@echo "$@ runs"; test ! -e build/$@-fails\n' >Makefile
		echo /build >.gitignore
		git add .
		git commit -qm first
		echo "{\"commit\": \"$(mk/main-commit.sh)\"}" >test/e2e/results/A_B.json`)
	return c
}

func (c clone) run(script string) (string, error) {
	cmd := exec.Command("bash", "-ec", script)
	cmd.Dir = c.dir
	cmd.Env = []string{"GIT_CONFIG_NOSYSTEM=1", "GIT_CONFIG_GLOBAL=/dev/null"}
	for _, name := range []string{"PATH", "HOME", "GOCACHE", "XDG_CACHE_HOME"} {
		cmd.Env = append(cmd.Env, name+"="+os.Getenv(name))
	}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (c clone) must(script string) string {
	c.t.Helper()
	out, err := c.run(script)
	if err != nil {
		c.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

func TestResultsComeFromMain(t *testing.T) {
	newClone(t).must("mk/main-commit.sh") // a new result is no change
	for change, want := range map[string]string{
		"echo x >internal/plan/plan.go":                        "not committed",
		"touch internal/plan/new.go":                           "not committed",
		"git switch -qc other; git commit --allow-empty -qm x": "not on the branch main",
	} {
		c := newClone(t)
		c.must(change)
		out, err := c.run("mk/main-commit.sh")
		if err == nil || !strings.Contains(out, want) {
			t.Errorf("after %s: %v, %q; want a failure with %q", change, err, out, want)
		}
	}
}

func TestStaleCases(t *testing.T) {
	for change, want := range map[string]string{
		"git add .; git commit -qm result":                  "",
		"echo x >internal/plan/plan_test.go":                "",
		"echo x >internal/plan/testdata/rules.txt":          "",
		"echo More. >>docs/nodes.md":                        "",
		"cp docs/nodes.md docs/other.md":                    "",
		"echo x >internal/plan/plan.go; git commit -qam x":  "internal/plan/plan.go",
		"touch internal/plan/new.go":                        "internal/plan/new.go",
		"sed -i s/comment/remark/ test/e2e/a_test.go":       "",
		"sed -i s/wipes/erases/ test/e2e/a_test.go":         "",
		"sed -i s/10/20/ test/e2e/a_test.go":                "limit in test/e2e",
		"sed -i s/math/crypto/ test/e2e/a_test.go":          "boot in test/e2e",
		"sed -i s/serves/fails/ test/e2e/a_test.go":         "ServeHTTP in test/e2e",
		"sed -i s/prepares/fails/ test/e2e/a_test.go":       "TestMain in test/e2e",
		"mkdir test/e2e/web; touch test/e2e/web/main.go":    "test/e2e/web/main.go",
		"sed -i s/status/revoke/ docs/nodes.md":             "docs/nodes.md",
		"rm test/e2e/results/A_B.json":                      "no result",
		"git commit --amend -qm other":                      "not in this history",
		`sed -i 's/"}/-dirty"}/' test/e2e/results/A_B.json`: "not in this history",
	} {
		c := newClone(t)
		c.must(change)
		out := c.must("mk/stale-cases.sh A_B")
		if !strings.Contains(out, want) || (out == "") != (want == "") {
			t.Errorf("after %s: %q, want %q", change, out, want)
		}
	}
}

func TestLongRunGoesOn(t *testing.T) {
	c := newClone(t)
	for _, step := range []struct {
		before, runs string
		fails        bool
	}{
		{"mkdir build; touch build/second-fails", "first second third", true},
		{"rm build/second-fails", "second", false},
		{":", "", false},
		{"echo x >README.md", "first second third", false},
		{":", "first second third", false},
		{"git commit -qam x", "first second third", false},
	} {
		c.must(step.before)
		out, err := c.run("mk/resume.sh build/passed first second third")
		var ran []string
		for line := range strings.Lines(out) {
			if target, ok := strings.CutSuffix(line, " runs\n"); ok {
				ran = append(ran, target)
			}
		}
		if strings.Join(ran, " ") != step.runs || (err != nil) != step.fails {
			t.Errorf("after %s: %v ran, want %s: %v\n%s", step.before, ran, step.runs, err, out)
		}
	}
}
