package repo_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// clone is a small repository with the scripts that keep track of what has passed. Its case A_B has passed with the
// commit that is checked out.
type clone struct {
	t   *testing.T
	dir string
}

func newClone(t *testing.T) clone {
	t.Helper()
	c := clone{t, t.TempDir()}
	if err := os.CopyFS(filepath.Join(c.dir, "mk"), os.DirFS("../../mk")); err != nil {
		t.Fatal(err)
	}
	c.must(`git init -q -b main
		git config user.name Test
		git config user.email test@example.com
		mkdir -p internal/plan test/e2e/results
		touch README.md internal/plan/plan.go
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
	for _, name := range []string{"PATH", "HOME"} {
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

func TestResultLeavesTheVersionAlone(t *testing.T) {
	c := newClone(t)
	if version := c.must("mk/version.sh"); strings.Contains(version, "+dirty") {
		t.Errorf("with a new result: %s", version)
	}
	if version := c.must("echo x >internal/plan/plan.go; mk/version.sh"); !strings.Contains(version, "+dirty") {
		t.Errorf("with changed code: %s", version)
	}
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
		out, err := c.run("mk/resume.sh build/passed 1 first second third")
		var ran []string
		for line := range strings.Lines(out) {
			if target, ok := strings.CutSuffix(line, " runs\n"); ok {
				ran = append(ran, target)
			}
		}
		if strings.Join(ran, " ") != step.runs || (err != nil) != step.fails {
			t.Errorf("after %s: %v ran, want %s: %v\n%s", step.before, ran, step.runs, err, out)
		}
		second := "passed"
		if step.fails {
			second = "FAILED"
		}
		if !regexp.MustCompile(`(?m)^first +passed.*\nsecond +` + second + `.*\nthird +passed.* \d+$`).MatchString(out) {
			t.Errorf("after %s, the table is wrong:\n%s", step.before, out)
		}
	}
}

// Each of the first two targets waits for the other, so they pass only if they run at the same time.
func TestTwoTargetsRunAtATime(t *testing.T) {
	c := newClone(t)
	c.must(`printf 'first second:\n\t@touch build/$@; timeout 60 sh -c "until ls build/first build/second; do sleep 0.1; done"\n' >Makefile
		printf 'third:\n\t@echo the cause; false\n' >>Makefile
		git commit -qam x`)
	out, err := c.run("mk/resume.sh build/passed 2 first second third")
	if err == nil || !regexp.MustCompile(`(?m)^first +passed.*\nsecond +passed.*\nthird +FAILED`).MatchString(out) {
		t.Errorf("%v:\n%s", err, out)
	}
	c.must("grep 'the cause' build/passed/third.log")
}

func TestCaseIsLeftOutUntilItsSubjectChanges(t *testing.T) {
	for change, proven := range map[string]bool{
		"echo x >README.md; git commit -qam x":                         true,
		"echo x >internal/plan/plan.go; git commit -qam x":             false,
		"touch internal/plan/new.go":                                   false,
		"rm test/e2e/results/A_B.json":                                 false,
		`echo '{"commit": "0123456789ab"}' >test/e2e/results/A_B.json`: false,
	} {
		c := newClone(t)
		c.must(change)
		if out, err := c.run("mk/still-proven.sh A_B internal/plan"); (err == nil) != proven {
			t.Errorf("after %s: %v, %s", change, err, out)
		}
	}
	if out, err := newClone(t).run("mk/still-proven.sh A_B internal/moved"); err == nil {
		t.Errorf("with a path that does not exist: %s", out)
	}
}

// If a path of a subject has moved, its case can never be skipped again.
func TestSubjectsOfCasesExist(t *testing.T) {
	const rule = `subjects: ; @ls -d $(foreach name,$(filter e2e_subject_%,$(.VARIABLES)),$($(name)))`
	out, err := exec.Command("make", "-C", "../..", "--eval", rule, "subjects").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "internal/render/iso\n") {
		t.Errorf("%v:\n%s", err, out)
	}
}

// TestResultsNameKnownCommits: the result of an end-to-end case proves something only if its commit can be checked out.
func TestResultsNameKnownCommits(t *testing.T) {
	// A clone lacks the commits of other branches, and those that a rebase has replaced.
	history := run(t, "../..", true, "", "git", "-c", "safe.directory=*", "log", "--format=%h", "--abbrev=12")
	files, err := filepath.Glob("../e2e/results/*.json")
	if err != nil || len(files) == 0 {
		t.Fatalf("found no results: %v", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var result struct{ Commit string }
		if err := json.Unmarshal(text, &result); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		if !strings.Contains("\n"+history, "\n"+result.Commit+"\n") {
			t.Errorf("%s names the commit %q, which is not in the history: run the case again, or remove its result; "+
				"in a shallow clone, run git fetch --unshallow", file, result.Commit)
		}
	}
}
