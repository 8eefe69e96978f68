package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	archives "muster/test/released"
)

var consentEntry = regexp.MustCompile(`breaking/[0-9a-f]{8}`)

// The README in an archive's consent/ describes the projects.
func TestConsentEntriesOfReleases(t *testing.T) {
	t.Parallel()
	specs, err := filepath.Glob(archives.Unpack(t) + "/*/consent/*/cluster.yaml")
	if err != nil || len(specs) == 0 {
		t.Fatalf("no released consent entries: %v", err)
	}
	for _, file := range specs {
		dir := filepath.Dir(file)
		t.Run(filepath.Base(dir), func(t *testing.T) {
			t.Parallel()
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			entries := consentEntry.FindAllString(string(text), -1)
			if len(entries) == 0 {
				t.Fatal("the spec has no entry")
			}

			if code, said := reviewWithConsent(t, dir, "cluster.yaml", entries); code != exitGood {
				t.Errorf("with all entries, gen exits with %d:\n%s", code, said)
			}

			for i, entry := range entries {
				others := slices.Delete(slices.Clone(entries), i, i+1)
				code, said := reviewWithConsent(t, dir, "cluster.yaml", others)
				if asked := entriesAskedFor(said, others); code != exitProblems || !slices.Equal(asked, []string{entry}) {
					t.Errorf("without %s, gen exits with %d, and asks for %v:\n%s", entry, code, asked, said)
				}
			}

			code, said := reviewWithConsent(t, dir, "other.yaml", entries)
			if asked := entriesAskedFor(said, entries); code != exitProblems || len(asked) != len(entries) {
				t.Errorf("with %d other changes, gen exits with %d, and asks for %v:\n%s", len(entries), code, asked, said)
			}
		})
	}
}

// reviewWithConsent compares a spec, with the given entries, to the baseline in a copy of the project.
func reviewWithConsent(t *testing.T, dir, specName string, entries []string) (code int, said string) {
	r := newTrial(t, dir)
	for _, args := range []string{"init -q", "add .", "-c user.name=t -c user.email=t@example.com commit -qm released"} {
		r.must(exec.Command("git", append([]string{"-C", r.folder}, strings.Fields(args)...)...).Run())
	}
	r.must(os.Rename(filepath.Join(r.folder, specName), r.spec()))
	r.edit("check: {accept: [spec, " + strings.Join(entries, ", ") + "]}") // a newer gen may have more warnings about the spec
	if filepath.Base(dir) == "private" {
		return r.run(strictRender)
	}
	r.must(os.RemoveAll(filepath.Join(r.folder, "golden"))) // gen does not replace the golden files of another cluster
	return r.run(strictGolden + " -against HEAD")
}

// entriesAskedFor returns the entries in gen's output that the spec does not list.
func entriesAskedFor(said string, listed []string) []string {
	printed := consentEntry.FindAllString(said, -1)
	slices.Sort(printed)
	return slices.DeleteFunc(slices.Compact(printed), func(entry string) bool { return slices.Contains(listed, entry) })
}
