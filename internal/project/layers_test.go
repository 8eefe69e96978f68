package project

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/generate"
	"muster/internal/spec"
)

func layered(t *testing.T, base, last string) *Project {
	t.Helper()
	folder := t.TempDir()
	p := &Project{Bases: []string{filepath.Join(folder, "base.yaml")}, Spec: filepath.Join(folder, "last.yaml")}
	for i, text := range []string{base, last} {
		if err := os.WriteFile(p.SpecFiles()[i], []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return p
}

// valuesOf lists the values of a spec's text, without their lines.
func valuesOf(text []byte) string {
	var c spec.Cluster
	decode.IntoPart(&c, text, &problem.List{})
	var all strings.Builder
	decode.Walk(&c, func(p decode.Part) bool {
		value, _ := p.Scalar()
		if secret, is := value.(decode.Secret); is {
			value = secret.Reveal()
		}
		if free, is := p.Value.(*decode.Free); is {
			value = free.V
		}
		fmt.Fprintf(&all, "%s %#v\n", p.Keys, value)
		return true
	})
	return all.String()
}

func checkMerge(t *testing.T, base, last, want string) {
	t.Helper()
	p := layered(t, base, last)
	var problems problem.List
	result, err := p.SpecLayers().ReadSpec(&problems)
	if err != nil || result.Sources == nil {
		t.Fatal(base, err, problems.Sorted())
	}
	if got := result.Sources[p.Spec]; valuesOf(got) != valuesOf([]byte(want)) {
		t.Errorf("%s\nand %s give\n%s\nwant %s", base, last, got, want)
	}
}

func TestLayersMerge(t *testing.T) {
	for _, c := range [][3]string{
		{"users: [{name: a, sudo: x}, {name: b}]", "users: [{name: c}, {name: a}]", "users: [{name: a}, {name: b}, {name: c}]"},
		{"charts: [{name: a, chart: a}, {name: b, chart: b}]", "charts: [{name: a, chart: null}]", "charts: [{name: b, chart: b}]"},
		{"manifests: [./a, b]", "manifests: [c, a]", "manifests: [a, b, c]"},
		{"nodes: [{name: a, role: worker}]", "nodes: [{name: b, role: worker}]", "nodes: [{name: b, role: worker}]"},
		{"backup: {command: x, keep: 2}", "backup: {command: null}", "backup: {keep: 2}"},
		{"cni: {flannel: {backend: vxlan}}", "cni: {cilium: {}}", "cni: {cilium: {}}"},
		{"registries: {r: {password: test}}", "registries: {r: {password: {source: f}}}", "registries: {r: {password: {source: f}}}"},
		{"docker: {daemon: {a: {b: 1, c: 2}}}", "docker: {daemon: {a: {c: null, d: 3}}}", "docker: {daemon: {a: {b: 1, c: null, d: 3}}}"},
		{"kubernetes: {podSecurity: {enforce: baseline, exemptNamespaces: [a]}}", "kubernetes: {podSecurity: restricted}",
			"kubernetes: {podSecurity: {enforce: restricted, exemptNamespaces: [a]}}"},
	} {
		checkMerge(t, "spec: {"+c[0]+"}", "spec: {"+c[1]+"}", "spec: {"+c[2]+"}")
	}
}

// TestLayersKeepValues: merging changes no value, however it is written and saved.
func TestLayersKeepValues(t *testing.T) {
	for _, text := range []string{"|\na\n b\n\n", "|+\na\n\n\n", "|-\na \nb", "|2\n  a\nb", "|\n\na", "|2\n\ta\nb", "|\na\n\tb\n# c\n---",
		">\na\nb\n\n  c\n\nd", "a\n\nb", "'a\n\n''b'", `"\0\r\n\u2028 😀"`, "a # b", "'on'", "''", "|\n😀", strings.Repeat("a  b ", 50)} {
		base := "spec:\n  files:\n    - path: /a\n      contents: " + strings.ReplaceAll(text, "\n", "\n        ") + "\n"
		checkMerge(t, base, "{}", base)
		checkMerge(t, "spec: {files: []}", "\ufeff"+strings.ReplaceAll(base, "\n", "\r\n"), base)
	}
	specs, err := filepath.Glob("../../test/golden/*/cluster.yaml")
	if len(specs) < 10 {
		t.Fatal(specs, err)
	}
	for _, file := range specs {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		checkMerge(t, string(text), strings.Replace(string(text), "kind: Cluster\n", "", 1), string(text))
	}
}

func TestLayersWarnOfEmptyList(t *testing.T) {
	p := layered(t, "spec: {users: [{name: a}]}", "\n\nspec: {users: []}")
	var problems problem.List
	if _, err := p.SpecLayers().ReadSpec(&problems); err != nil {
		t.Fatal(err)
	}
	if said := fmt.Sprint(p.SpecLayers().LocateProblems(&problems)); !strings.Contains(said,
		"last.yaml:3:15: warning: spec.users: an empty value") {
		t.Error(said)
	}
}

// TestLayersOfManual: the manual's example renders, with the digest that an expression of Terraform can compute.
func TestLayersOfManual(t *testing.T) {
	page, err := os.ReadFile("../../docs/generate/environments.md")
	files := regexp.MustCompile("# (?:base|staging).yaml\n[^`]+").FindAll(page, -1)
	if len(files) != 2 {
		t.Fatal(len(files), err)
	}
	var problems problem.List
	result, err := layered(t, string(files[0]), string(files[1])).SpecLayers().Render(generate.ForTests(), &problems)
	if err != nil || problems.Failed() {
		t.Fatal(err, problems.Sorted())
	}
	want := sha256.Sum256(fmt.Appendf(nil, "%x%x", sha256.Sum256(files[0]), sha256.Sum256(files[1])))
	if result.SpecFileSHA256 != fmt.Sprintf("%x", want) {
		t.Errorf("the digest is %s, want %x", result.SpecFileSHA256, want)
	}
}

// TestPipeIsReadOnce: commands that read the spec twice work with a pipe.
func TestPipeIsReadOnce(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	fmt.Fprint(w, "metadata: {name: piped}")
	w.Close()
	p := &Project{Spec: fmt.Sprintf("/dev/fd/%d", r.Fd())}
	for range 2 {
		if result, err := p.SpecLayers().ReadSpec(&problem.List{}); err != nil || result.Cluster.Metadata.Name.V != "piped" {
			t.Fatal(result, err)
		}
	}
}
