//go:build unix

package generate_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/generate"
)

// limitedSpec has six lines. What a case adds to it is in line 7.
const limitedSpec = `apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  users: [{name: ops, sshAuthorizedKeys: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJAJC6axw6Inw5ATjf7512pnWYu0WwQwZAnUU5m9cZw+]}]
  nodes: [{name: cp1, role: control-plane, address: 10.0.0.1, taints: [], profile: debian12-containerd}]
`

func nested(levels int) string { return strings.Repeat("[", levels) + strings.Repeat("]", levels) }

// TestLimitsComeBeforeReading: what is past a limit gets one error with its place. All that the run allocates, garbage included, is
// under 100 MiB, so it has not read or parsed much.
func TestLimitsComeBeforeReading(t *testing.T) {
	const (
		huge    = "the file has 3221225472 bytes, and the limit is "
		endless = "more than 16 MiB come out of it"
		deep    = "lists and mappings are nested more than 100 levels deep here"
		object  = "apiVersion: example.com/v1\nkind: Deep\nspec:\n"
		patch   = "  kubernetes: {kubelet: {config: {a: "
	)
	t.Chdir(t.TempDir())
	write := func(name, text string) {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("huge", "")
	if err := os.Truncate("huge", 3<<30); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("/dev/zero", "zero"); err != nil {
		t.Fatal(err)
	}
	var stairs strings.Builder
	for i := range 3000 {
		fmt.Fprintf(&stairs, "%*sa:\n", i+1, "")
	}
	write("brackets.yaml", object+strings.Repeat("- "+nested(9000)+"\n", 400))
	write("dashes.yaml", object+strings.Repeat(strings.Repeat("- ", 9000)+"a\n", 400))
	write("stairs.yaml", object+stairs.String())
	write("deep.json", `{"apiVersion": "example.com/v1", "kind": "Deep", "spec": `+nested(9000)+"}")
	write("extends.yaml", "extends: /dev/zero\n")
	write("zeros.tgz", packedZeros(t, 101<<20))
	profile := func(name string) string { return strings.Replace(limitedSpec, "debian12-containerd", name, 1) }
	for name, c := range map[string]struct{ path, text, place, message string }{
		"huge spec":           {path: "huge", place: "huge:1:1", message: huge + "16 MiB"},
		"endless spec":        {path: "/dev/zero", place: "/dev/zero:1:1", message: endless},
		"huge profile":        {text: profile("./huge"), place: "cluster.yaml:6:", message: huge + "16 MiB"},
		"endless profile":     {text: profile("/dev/zero"), place: "cluster.yaml:6:", message: endless},
		"endless base":        {text: profile("./extends.yaml"), place: "extends.yaml:1:", message: endless},
		"huge source":         {text: limitedSpec + "  files: [{path: /opt/a, source: ./huge}]", message: huge + "64 MiB"},
		"endless source":      {text: limitedSpec + "  files: [{path: /opt/a, source: ./zero}]", message: endless},
		"huge manifest":       {text: limitedSpec + "  manifests: [./huge]", message: huge + "64 MiB"},
		"endless manifest":    {text: limitedSpec + "  manifests: [./zero]", message: endless},
		"chart of zeros":      {text: limitedSpec + "  charts: [{name: a, namespace: a, chart: ./zeros.tgz}]", message: "100 MiB or more"},
		"just too deep":       {text: limitedSpec + patch + nested(96) + "}}}", place: "cluster.yaml:7:133", message: deep},
		"deep":                {text: limitedSpec + patch + nested(9000) + "}}}", place: "cluster.yaml:7:133", message: deep},
		"deep for the parser": {text: limitedSpec + patch + strings.Repeat("[", 4<<20), message: deep},
		"deep after a string": {text: limitedSpec + patch + `["` + nested(300) + `", ` + nested(100_000) + "]}}}", message: deep},
		"manifest's brackets": {text: limitedSpec + "  manifests: [./brackets.yaml]", place: "brackets.yaml:4:", message: deep},
		"manifest's dashes":   {text: limitedSpec + "  manifests: [./dashes.yaml]", place: "dashes.yaml:4:", message: deep},
		"manifest's stairs":   {text: limitedSpec + "  manifests: [./stairs.yaml]", place: "stairs.yaml:103:", message: deep},
		"manifest in JSON":    {text: limitedSpec + "  manifests: [./deep.json]", place: "deep.json:1:", message: deep},
	} {
		t.Run(name, func(t *testing.T) {
			if c.path == "" {
				c.path = "cluster.yaml"
				write(c.path, c.text)
			}
			if c.place == "" {
				c.place = "cluster.yaml:7:"
			}
			var problems problem.List
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			_, err := generate.FromFile(c.path, generate.ForTests(), &problems)
			runtime.ReadMemStats(&after)
			found := problems.Sorted()
			if err != nil || len(found) != 1 || !problems.Failed() || !strings.HasPrefix(found[0].String(), c.place) ||
				!strings.Contains(found[0].Message, c.message) {
				t.Errorf("%v, %.600v; want one error at %s: %s", err, fmt.Sprint(found), c.place, c.message)
			}
			if used := (after.TotalAlloc - before.TotalAlloc) >> 20; used >= 100 {
				t.Errorf("it took %d MiB", used)
			}
		})
	}
}

// packedZeros returns a tar.gz with one file of zeros.
func packedZeros(t *testing.T, size int64) string {
	var packed bytes.Buffer
	compressed, _ := gzip.NewWriterLevel(&packed, gzip.BestSpeed) // the level is right
	archive := tar.NewWriter(compressed)
	err := archive.WriteHeader(&tar.Header{Name: "a/zeros", Size: size})
	for zeros := make([]byte, 1<<20); err == nil && size > 0; size -= 1 << 20 {
		_, err = archive.Write(zeros)
	}
	if err != nil || archive.Close() != nil || compressed.Close() != nil {
		t.Fatal(err)
	}
	return packed.String()
}

// TestWithinLimits: the deepest value that is allowed, and a text that only looks deep, are accepted.
func TestWithinLimits(t *testing.T) {
	for _, more := range []string{
		"  charts: [{name: a, namespace: a, chart: 'https://example.com/a.tgz', sha256: " + strings.Repeat("a", 64) +
			", values: {a: " + nested(decode.MaxDepth-5) + "}}]",
		"  files: [{path: /opt/a, contents: '" + nested(9000) + "'}]",
		"  files:\n  - path: /opt/a\n    contents: |\n      " + strings.Repeat("[", 9000) + strings.Repeat("- ", 9000),
		"# " + strings.Repeat("{", 9000),
	} {
		var problems problem.List
		_, err := generate.From(generate.Source{Name: "cluster.yaml", Text: []byte(limitedSpec + more)}, generate.ForTests(), &problems)
		if err != nil || problems.Failed() {
			t.Errorf("%.60s: %v, %v", more, err, problems.Sorted())
		}
	}
}

// TestFromTexts: From needs no disk. It asks for each file by its path from the spec's folder.
func TestFromTexts(t *testing.T) {
	files := map[string]string{"mine.yaml": "extends: ./base.yaml\n", "base.yaml": "extends: debian12-containerd\n", "motd": "hello\n"}
	source := generate.Source{
		Name: "nowhere/cluster.yaml",
		Text: []byte(strings.Replace(limitedSpec, "debian12-containerd", "./mine.yaml", 1) +
			"  files: [{path: /etc/motd, source: ./motd}]"),
		ReadFile: func(path string, _ int64) ([]byte, error) {
			if text, found := files[filepath.Base(path)]; found && filepath.Dir(path) == "nowhere" {
				return []byte(text), nil
			}
			return nil, fs.ErrNotExist
		},
	}
	var problems problem.List
	result, err := generate.From(source, generate.ForTests(), &problems)
	if err != nil || problems.Failed() {
		t.Fatal(err, problems.Sorted())
	}
	for _, f := range result.Tree {
		if f.Path == "nodes/cp1/files/etc/motd" && string(f.Bytes()) == files["motd"] {
			return
		}
	}
	t.Error("the machine does not get the file")
}

// TestOneMistakeAtManyNodes: a person reads one message, whether or not it repeats the node's value.
func TestOneMistakeAtManyNodes(t *testing.T) {
	nodes := 5000 // for the first mistake; the rules take a second for so many
	for _, node := range []string{
		"{name: w%d, role: worker, adress: 10.1.%d.%d}",
		"{name: w%d, role: Worker, address: 10.1.%d.%d}",
		"{name: w%d, role: worker, address: 10.1.%d.%d/16}",
		"{name: Node_%d, role: worker, address: 10.1.%d.%d}",
		"{name: w%d, role: worker, address: 10.244.%d.%d}",
		"{name: w%d, role: worker, address: 10.1.%d.%d, mac: 52-54-00-00}",
		"{name: w%d, role: worker, address: 10.1.%d.%d, profile: debain12}",
	} {
		text := bytes.NewBufferString(strings.NewReplacer("}]\n  nodes: [", "}]\n  profile: debian12-containerd\n"+
			"  kubernetes: {networking: {podSubnet: 10.128.0.0/9}}\n  nodes:\n  - ", "containerd}]", "containerd}").Replace(limitedSpec))
		for i := range nodes {
			fmt.Fprintf(text, "  - "+node+"\n", i, i/200, i%200+1)
		}
		nodes = 50
		var problems problem.List
		if _, err := generate.From(generate.Source{Name: "cluster.yaml", Text: text.Bytes()}, generate.ForTests(), &problems); err != nil {
			t.Fatal(err)
		}
		var printed strings.Builder
		if err := problem.Print(&printed, problems.Sorted(), problem.Style{}); err != nil {
			t.Fatal(err)
		}
		if got := printed.String(); !problems.Failed() || strings.Count(got, "\n") != 1 {
			t.Errorf("%s: %d lines:\n%.900s", node, strings.Count(got, "\n"), got)
		}
	}
}
