// Package golden_test pins what gen writes: each folder here has a cluster.yaml, what gen golden makes of it in golden/,
// and a few real files in out/. Run with -update after a change that is meant, and read the diff: it is what machines
// will do differently.
package golden_test

import (
	"bytes"
	"crypto/sha256"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"muster/internal/base/problem"
	"muster/internal/generate"
	"muster/internal/inspect/golden"
	"muster/internal/outdir"
	"muster/internal/plan"
	"muster/internal/render/payload"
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

// generation is what generateAnew returns.
type generation struct {
	result   *generate.Result
	problems string
}

var generations sync.Map

// generated generates a case once for all tests, which must not change the result.
func generated(t *testing.T, name string) (*generate.Result, string) {
	t.Helper()
	if known, is := generations.Load(name); is {
		return known.(generation).result, known.(generation).problems
	}
	result, problems := generateAnew(t, name)
	generations.Store(name, generation{result, problems})
	return result, problems
}

// generateAnew runs gen's stages on a case and fails on any error; warnings are part of the golden tree.
func generateAnew(t *testing.T, name string) (*generate.Result, string) {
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

// TestGolden compares each case with its warnings, its golden files, and what is pinned next to them.
func TestGolden(t *testing.T) {
	for _, name := range cases(t) {
		t.Run(name, func(t *testing.T) {
			result, problems := generated(t, name)
			files := goldenFiles(t, name)
			folder := filepath.Join(name, "golden")
			got := pinned(t, name, result)
			if *update {
				writeTree(t, filepath.Join(name, "out"), got)
				if _, err := files.Write(folder); err != nil {
					t.Fatal(err)
				}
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
			changes, err := files.Compare(folder)
			if err != nil {
				t.Fatal(err)
			}
			for _, c := range changes {
				t.Errorf("a golden file differs; if it is meant, run make golden and read the diff:\n%s", c.Diff(folder))
			}
			for file, text := range got {
				if strings.Contains(text, gzipInBase64) {
					t.Errorf("out/%s pins compressed bytes: decompress them in withoutCompression", file)
				}
			}
			if diff := cmp.Diff(readTree(t, filepath.Join(name, "out")), got); diff != "" {
				t.Errorf("out/ differs; if it is meant, run make golden and read the diff (-want +got):\n%s", diff)
			}
		})
	}
}

// gzipInBase64 begins every gzip stream in base64.
const gzipInBase64 = "H4sI"

// goldenFiles returns what gen golden writes for a case, without the parts of muster.sh, which are in the folder templates.
func goldenFiles(t *testing.T, name string) golden.Files {
	t.Helper()
	var problems problem.List
	result, err := generate.FromFile(filepath.Join(name, "cluster.yaml"), golden.GenerateOptions(generate.ForTests().Program), &problems)
	if err != nil || problems.Failed() {
		t.Fatal(err, problems.Sorted())
	}
	files, err := golden.FromResult(result)
	if err != nil {
		t.Fatal(err)
	}
	delete(files.Texts, golden.ScriptsFile)
	return files
}

// withManifest are the cases that keep their manifest, and with it the digests of what boot configs and seed ISOs contain:
// one for each format, and the network boot. Every change of a script changes these digests.
var withManifest = []string{"tutorial-debian12-containerd", "tutorial-flatcar-containerd", "pxe"}

// samples matches the files that tests of other packages read, after the name of their case.
var samples = regexp.MustCompile(`/files/etc/muster/rendezvous/config\.json$|^escape-hatches/nodes/deb-worker/files/etc/muster/|` +
	`^tutorial-debian12-containerd/nodes/k8s-(master|node1)/files/etc/muster/rendezvous/`)

// packed are the first bytes of boot configs that are compressed.
var packed = []string{"\x1f\x8b", "MIME-Version: 1.0\nContent-Type: application/gzip\n",
	"MIME-Version: 1.0\nContent-Type: multipart/mixed; boundary=\"muster\"\n\n" +
		"--muster\nMIME-Version: 1.0\nContent-Type: application/gzip\n",
	`{"ignition":{"config":{"replace":{"compression":"gzip"`}

// isLargeAndPlain reports whether a boot config is of a platform with room, and repeats all scripts.
func isLargeAndPlain(result *generate.Result, file, text string) bool {
	isOwner := func(m plan.Machine) bool {
		return m.Config.Readable && (strings.HasSuffix(path.Dir(file), m.Folder()) || path.Base(file) == m.Config.Name+".ign")
	}
	return len(text) > payload.Limit && slices.ContainsFunc(result.Machines, isOwner)
}

// pinned returns what golden files do not show of the real output: the samples, the boot configs that are small and not packed,
// and hidden.sha256 with a digest of each credential and secret file. These come from the public secrets of tests.
func pinned(t *testing.T, name string, result *generate.Result) map[string]string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "out")
	if _, err := outdir.Write(dir, result.Tree, outdir.Options{}); err != nil {
		t.Fatal(err)
	}
	all, kept := readTree(t, dir), map[string]string{}
	for file, text := range all {
		isPacked := slices.ContainsFunc(packed, func(start string) bool { return strings.HasPrefix(text, start) })
		if isBootConfig(file) && !isPacked && !isLargeAndPlain(result, file, text) {
			for _, next := range []string{path.Base(file), "meta-data", "network-config"} {
				sibling := path.Join(path.Dir(file), next)
				if _, there := all[sibling]; there {
					kept[sibling] = withoutCompression(t, sibling, all)
				}
			}
		}
		if samples.MatchString(name+"/"+file) || (file == outdir.ManifestName && slices.Contains(withManifest, name)) {
			kept[file] = withoutCompression(t, file, all)
		}
	}
	for _, m := range result.Machines {
		for _, f := range m.Config.Files {
			var hidden []byte
			for line := range bytes.Lines(f.Contents) {
				if f.Secret || plan.FromSecrets(f.Path, line) {
					hidden = append(hidden, line...)
				}
			}
			if hidden != nil {
				kept["hidden.sha256"] += fmt.Sprintf("%.8x %s %s\n", sha256.Sum256(hidden), m.Folder(), f.Path)
			}
			if _, err := templates.LineOrigins(f.Contents); path.Base(f.Path) == "muster.sh" && err != nil {
				t.Errorf("muster.sh of %s: %v", m.Folder(), err)
			}
		}
	}
	return kept
}

// readTree reads a tree into memory.
func readTree(t *testing.T, root string) map[string]string {
	t.Helper()
	out := map[string]string{}
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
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
		second, _ := generateAnew(t, name)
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
