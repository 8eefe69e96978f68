// Package golden_test pins what gen writes: each folder here has a cluster.yaml, and next to it the tree of out/ in a form
// that people can read. Run with -update after a change that is meant, and read the diff: it is what machines will do
// differently.
package golden_test

import (
	"flag"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"muster/internal/generate"
	"muster/internal/layout"
	"muster/internal/outdir"
	"muster/internal/plan"
	"muster/internal/problem"
	"muster/templates"
)

var update = flag.Bool("update", false, "rewrite the expected trees")

// cases lists the folders that hold a spec.
func cases(t *testing.T) []string {
	specs, err := filepath.Glob("*/cluster.yaml")
	if err != nil || len(specs) == 0 {
		t.Fatalf("no golden cases: %v", err)
	}
	var out []string
	for _, s := range specs {
		out = append(out, filepath.Dir(s))
	}
	return out
}

// generated runs gen's stages on a case and fails on any error; warnings are part of the golden tree.
func generated(t *testing.T, name string) (*generate.Result, string) {
	t.Helper()
	var problems problem.List
	result, err := generate.FromFile(filepath.Join(name, "cluster.yaml"), generate.ForTests(), &problems)
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, p := range problems.Sorted() {
		if p.Severity == problem.Error {
			t.Error(p)
		}
		lines = append(lines, p.String()+"\n")
	}
	if t.Failed() {
		t.FailNow()
	}
	return result, strings.Join(lines, "")
}

// withManifest are the cases that keep their manifest, and with it the digests of boot configs and seed ISOs: one for
// each format, and the network boot. Every change of a script changes these digests.
var withManifest = []string{"tutorial-debian12-containerd", "tutorial-flatcar-containerd", "pxe"}

func TestGolden(t *testing.T) {
	for _, name := range cases(t) {
		t.Run(name, func(t *testing.T) {
			result, problems := generated(t, name)
			dir := filepath.Join(t.TempDir(), "out")
			if _, err := outdir.Write(dir, result.Tree, outdir.Options{}); err != nil {
				t.Fatal(err)
			}
			got := readable(t, readTree(t, dir))
			if !slices.Contains(withManifest, name) {
				delete(got, outdir.ManifestName)
			}
			want := filepath.Join(name, "out")
			if *update {
				writeTree(t, want, got)
				if err := os.WriteFile(filepath.Join(name, "problems.txt"), []byte(problems), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			warned, err := os.ReadFile(filepath.Join(name, "problems.txt"))
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(string(warned), problems); diff != "" {
				t.Errorf("the warnings and notices differ (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(readTree(t, want), got); diff != "" {
				t.Errorf("the tree differs; if it is meant, run make golden and read the diff (-want +got):\n%s", diff)
			}
		})
	}
}

// packed are the first bytes of documents that are compressed.
var packed = []string{"\x1f\x8b", "MIME-Version: 1.0\nContent-Type: application/gzip\n",
	"MIME-Version: 1.0\nContent-Type: multipart/mixed; boundary=\"muster\"\n\n" +
		"--muster\nMIME-Version: 1.0\nContent-Type: application/gzip\n",
	`{"ignition":{"config":{"replace":{"compression":"gzip"`}

// logins finds the logins of registries: as containerd's configuration has them, and as HTTP and the login files of runtimes do.
var logins = regexp.MustCompile(`(password = '|"auth": "|Authorization = "Basic )[^'"]+`)

var digests = regexp.MustCompile(`(?m)^[0-9a-f]{64}`)

// readable returns a tree without logins, and without what nobody can read in a diff. Packed documents are left out,
// because the tree has their files. Of muster.sh only the names of its steps are kept, because the rest is in the folder
// templates. Digests of fetched files are left out too, because every change of a script changes them.
func readable(t *testing.T, tree map[string]string) map[string]string {
	t.Helper()
	for name, text := range tree {
		tree[name] = logins.ReplaceAllString(text, "${1}(left out)")
		document := strings.HasSuffix(name, "/user-data") || strings.HasSuffix(name, ".ign")
		switch {
		case document && slices.ContainsFunc(packed, func(start string) bool { return strings.HasPrefix(text, start) }):
			delete(tree, name)
		case layout.IsFetched(name):
			delete(tree, name)
		case strings.HasSuffix(name, plan.FetchList):
			tree[name] = digests.ReplaceAllString(text, "(digest)")
		case strings.HasSuffix(name, "/muster.sh"):
			if _, err := templates.Origins([]byte(text)); err != nil {
				t.Errorf("%s: %v", name, err)
			}
			_, steps, _ := strings.Cut(text, "\nSTEPS=(")
			steps, _, _ = strings.Cut(steps, ")")
			tree[name] = strings.ReplaceAll(steps, " ", "\n") + "\n"
		}
	}
	return tree
}

// readTree reads a tree into memory. Images are left out, because the tree has their parts.
func readTree(t *testing.T, root string) map[string]string {
	t.Helper()
	out := map[string]string{}
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || strings.HasSuffix(path, ".iso") {
			return err
		}
		data, err := os.ReadFile(path)
		rel, _ := filepath.Rel(root, path) // path is below root
		out[filepath.ToSlash(rel)] = string(data)
		return err
	})
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	return out
}

func writeTree(t *testing.T, root string, tree map[string]string) {
	t.Helper()
	if err := os.RemoveAll(root); err != nil {
		t.Fatal(err)
	}
	for name, data := range tree {
		path := filepath.Join(root, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(data), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// TestSameBytesTwice runs each case twice: nothing of a clock, a random source or a map's order may reach the tree.
func TestSameBytesTwice(t *testing.T) {
	for _, name := range cases(t) {
		first, _ := generated(t, name)
		second, _ := generated(t, name)
		if !reflect.DeepEqual(first.Tree, second.Tree) { // cmp alone takes minutes for boot media
			t.Errorf("%s differs between two runs:\n%s", name, cmp.Diff(first.Tree, second.Tree))
		}
	}
}

// filesOf are the files below a machine's folder of the tree, by their path below it.
func filesOf(r *generate.Result, m plan.Machine) map[string][]byte {
	folder := "nodes/" + m.Config.Name + "/"
	if m.Config.Pool {
		folder = "pools/" + m.Config.Name + "/"
	}
	out := map[string][]byte{}
	for _, f := range r.Tree {
		if rest, ok := strings.CutPrefix(f.Path, folder); ok {
			out[rest] = f.Bytes()
		}
	}
	return out
}
