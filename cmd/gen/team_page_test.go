package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// assertNoCredentials is a script that fails if a blob in the index has secrets or is a part of an output directory.
const assertNoCredentials = `if git ls-files | grep -E '(^|/)(manifest.json|user-data|seed.iso)$|/files/'; then exit 1; fi
if git grep --cached -l -e '"seed"' -e 'PRIVATE KEY-----'; then exit 1; fi`

func requirePrograms(t *testing.T, names ...string) {
	t.Helper()
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			t.Skip(err)
		}
	}
}

func (r pageReader) mustRun(script string) string {
	r.t.Helper()
	out, code := r.run(script)
	if code != 0 {
		r.t.Fatalf("exit code %d:\n%s\n%s", code, script, out)
	}
	return out
}

// TestTeamPage runs the blocks of docs/generate/team.md, each in the clone of the person whom it names. It skips gen apply, which
// needs a running cluster.
func TestTeamPage(t *testing.T) {
	t.Parallel()
	requirePrograms(t, "git", "age", "age-keygen", "ssh-keygen")
	const page = "../../docs/generate/team.md"
	origin := filepath.Join(t.TempDir(), "origin")
	newPerson := func() pageReader { return pageReader{t: t, page: page, dir: t.TempDir(), home: t.TempDir()} }
	alice, bob := newPerson(), newPerson()
	spec := withOwnKey.Replace(readPageFile(t, firstSpec))
	if err := os.WriteFile(filepath.Join(alice.dir, "cluster.yaml"), []byte(spec), 0o644); err != nil {
		t.Fatal(err)
	}
	alice.mustRun(`mkdir ~/.ssh && ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519
git init -q --bare -b main ` + origin + ` && git init -q -b main && git remote add origin ` + origin + `
gen render && gen golden && git add -A && git commit -qm 'Add the cluster' && git push -qu origin main`)
	bob.mustRun("git clone -q " + origin + " .")

	ran := map[string]int{}
	for _, block := range fencedBlock.FindAllStringSubmatch(readPageFile(t, page), -1) {
		who, script, _ := strings.Cut(block[3], "\n")
		ran[who]++
		switch {
		case connectingCommand.MatchString(script):
		case who == "# Alice":
			alice.mustRun(script)
			alice.mustRun(assertNoCredentials)
		case who == "# Bob":
			bob.mustRun(script)
			bob.mustRun(assertNoCredentials)
		case who == "# CI":
			alice.mustRun("diff -r -x manifest.json out-staging " + bob.dir + "/out-staging")
			alice.mustRun("diff -r -x manifest.json out-production " + bob.dir + "/out-production")
			ci := newPerson()
			ci.mustRun("git clone -q -b more-maps " + origin + " .")
			review := ci.mustRun(script)
			wanted := []string{"changed on 2 machines: /etc/sysctl.d/", "production compared with origin/main: no machine changes"}
			for _, want := range wanted {
				if !strings.Contains(review, want) {
					t.Errorf("the review lacks %q:\n%s", want, review)
				}
			}
			if left := ci.mustRun("git status --porcelain --ignored"); left != "" {
				t.Errorf("the job has left\n%s", left)
			}
		default:
			t.Fatalf("nobody runs this block:\n%s", block[3])
		}
	}
	if len(ran) != 3 {
		t.Fatalf("the page has the blocks %v", ran)
	}

	bob.mustRun("git switch -q main && git pull -q && rm -r out-staging")
	if _, code := bob.run("age -d -i ~/age.key staging.secrets.age"); code == 0 {
		t.Error("Bob can decrypt the new secrets")
	}
	if out, code := bob.run("gen render -spec staging.yaml"); code != 3 || !strings.Contains(out, "secrets of another cluster") {
		t.Errorf("with Bob's old secrets, gen exits with %d:\n%s", code, out)
	}
	alice.mustRun("age -d -i ~/age.key staging.secrets.age | cmp - staging.secrets")
}

// This repository tracks boot configs from the public secrets of tests, which are no credentials.
func TestExamplePassesCheckInThisRepository(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	if code := printingTo(&out, &out).run(t.Context(), []string{"check", firstSpec}); code != exitGood {
		t.Errorf("gen check exits with %d:\n%s", code, &out)
	}
}
