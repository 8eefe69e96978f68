package released_test

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/outdir"
	"muster/internal/secrets"
	"muster/test/released"
)

// cases changes into a copy of all releases, and returns the folders that have a spec and its output.
func cases(t *testing.T) []string {
	t.Helper()
	t.Chdir(released.Unpack(t))
	specs, err := filepath.Glob("*/*/cluster.yaml")
	if err != nil || len(specs) == 0 {
		t.Fatalf("no released specs: %v", err)
	}
	folders := make([]string, len(specs))
	for i, s := range specs {
		folders[i] = filepath.Dir(s)
	}
	return folders
}

// secretsOf returns the file with a case's secrets.
func secretsOf(folder string) string { return filepath.Join(folder, "cluster.secrets") }

// written runs gen on a released spec, into a copy of the output folder of that time, and returns that folder.
func written(t *testing.T, folder string) string {
	t.Helper()
	file := secretsOf(folder)
	out := filepath.Join(t.TempDir(), "out")
	must(t, os.CopyFS(out, os.DirFS(filepath.Join(folder, "out"))))
	must(t, os.WriteFile(filepath.Join(out, "notes-of-the-user"), nil, 0o644))

	options := generate.ForTests()
	options.Secrets = func() (*secrets.Bundle, error) { return secrets.Load(file) }
	var problems problem.List
	result, err := generate.FromFile(filepath.Join(folder, "cluster.yaml"), options, &problems)
	must(t, err)
	for _, p := range problems.Sorted() {
		if p.Severity == problem.Error {
			t.Errorf("a released spec is refused: %v", p)
		}
	}
	if t.Failed() {
		t.FailNow()
	}
	_, err = outdir.Write(out, result.Tree, outdir.Options{})
	must(t, err)
	return out
}

var recipient = regexp.MustCompile(`"age1\w+"`)

// Machines that run keep talking to machines that are made later, and documents that have not booted yet are let in: every credential of
// every machine stays the same to the byte.
func TestCredentialsStay(t *testing.T) {
	for _, folder := range cases(t) {
		t.Run(folder, func(t *testing.T) {
			out := written(t, folder)
			credentials, err := filepath.Glob(filepath.Join(folder, "out/*/*/files/etc/muster/rendezvous/*"))
			must(t, err)
			seen := 0
			for _, file := range credentials {
				if filepath.Base(file) == "config.json" {
					continue // settings of the service, which may grow
				}
				seen++
				name := strings.TrimPrefix(file, filepath.Join(folder, "out"))
				is, was := read(t, filepath.Join(out, name)), read(t, file)
				if filepath.Base(file) == "backup.json" { // settings, but for the public key
					is, was = recipient.FindString(is), cmp.Or(recipient.FindString(was), "none")
				}
				if is != was {
					t.Errorf("%s is another one than the release made", name)
				}
			}
			if machines := len(glob(t, folder, "out/*/*")); seen < 2*machines {
				t.Errorf("%d credentials of %d machines: each has a CA and one of its own", seen, machines)
			}
		})
	}
}

// The output folder of a release is taken over: all of today's documents are there, and what is not Muster's stays.
func TestOutputFolderIsTakenOver(t *testing.T) {
	for _, folder := range cases(t) {
		t.Run(folder, func(t *testing.T) {
			out := written(t, folder)
			manifest, err := outdir.Read(out)
			must(t, err)
			for _, file := range manifest.Files {
				if info, err := os.Stat(filepath.Join(out, file.Path)); err != nil || info.Size() != file.Size {
					t.Errorf("%s is not as the manifest says (%v)", file.Path, err)
				}
			}
			for _, file := range glob(t, folder, "out/*/*/meta-data") {
				name := strings.TrimPrefix(file, filepath.Join(folder, "out"))
				if is, was := read(t, filepath.Join(out, name)), read(t, file); is != was {
					t.Errorf("%s changed: cloud-init takes a machine that runs for a new one", name)
				}
			}
			if _, err := os.Stat(filepath.Join(out, "notes-of-the-user")); err != nil {
				t.Errorf("a file of the user is gone: %v", err)
			}
		})
	}
}

func glob(t *testing.T, folder, pattern string) []string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(folder, pattern))
	must(t, err)
	return files
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	must(t, err)
	return string(text)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
