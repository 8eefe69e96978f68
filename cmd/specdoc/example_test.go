package main

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/spec"
	"muster/profiles"
)

// facts are built-in profiles with each container runtime.
var facts = func() spec.Facts {
	all := spec.Facts{Builtin: profiles.AllNames(), Profiles: map[string]spec.ProfileFacts{}}
	for _, name := range []string{"centos7-docker", "debian12-containerd", "debian12-crio", "flatcar-containerd"} {
		file, data, _ := profiles.Find(name) // a missing one makes the examples fail
		p := profiles.Read(data, file, &problem.List{})
		p.Firewall.Manager.Default("firewalld") // for the examples with firewall: ports
		all.Profiles[name] = spec.FactsOf(p, "")
	}
	return all
}()

// base is what the examples are put into.
const base = `
apiVersion: muster/v1
kind: Cluster
metadata: {name: k8s}
spec:
  profile: debian12-containerd
  kubernetes: {version: v1.34.4}
  nodes:
    - {name: k8s-master, role: control-plane, address: 192.168.31.130, mac: "52:54:00:12:34:56"}
  pools:
    - {name: burst, role: worker, maxNodes: 10}
`

// siblings are what a field needs beside it; nil takes a key away.
var siblings = map[string]map[string]any{
	"Network.Netmask":     {"prefixLength": nil},
	"Network.Gateway":     {"prefixLength": 24},
	"File.SHA256":         {"source": "https://files.example.com/motd", "contents": nil},
	"File.Source":         {"contents": nil},
	"File.Link":           {"contents": nil},
	"Archive.URL":         {"path": nil},
	"Manifest.URL":        {"file": nil, "sha256": strings.Repeat("0", 64)},
	"Manifest.SHA256":     {"file": nil, "url": "https://files.example.com/metallb.yaml"},
	"Chart.SHA256":        {"chart": "https://files.example.com/traefik.tgz"},
	"Chart.Repo":          {"chart": "traefik", "version": "37.1.0"},
	"Chart.Version":       {"chart": "traefik", "repo": "https://traefik.github.io/charts"},
	"NetworkChart.SHA256": {"chart": "https://files.example.com/cilium-1.20.2.tgz"},
	"Calico.SHA256":       {"chart": "https://files.example.com/tigera-operator-v3.32.1.tgz", "crds": "./crds.tgz"},
	"CRDChart.SHA256":     {"chart": "https://files.example.com/crd.projectcalico.org.v1-v3.32.2.tgz"},
	"LinkSettings.Routes": {"addresses": []any{"10.1.0.5/24"}},
	"Packages.Source": {"repositories": []any{map[string]any{"name": "a", "baseURL": "https://mirror.example.com/a/"}},
		"gpgCheck": false},
	"Packages.Repositories": {"source": "repositories", "gpgCheck": false},
	"Repository.Components": {"suite": "bookworm"},
	"Registry.Username":     {"password": "only-for-tests"},
	"Registry.Password":     {"username": "puller"},
	"Password.Source":       {"text": nil},
	"Snippet.Text":          {"source": nil},
	"Unit.Name":             {"enabled": true},
	"Rendezvous.URL":        {"delivery": "url", "sha256": strings.Repeat("0", 64)},
	"Rendezvous.SHA256":     {"delivery": "url", "url": "https://files.example.com/rendezvous-amd64"},

	"FileSystem.DiskSelector":     {"device": nil, "label": "data", "format": true},
	"FileSystem.AcceptRandomData": {"device": nil, "diskSelector": map[string]any{"minSize": "900G"}, "label": "data", "format": true},
	"FileSystem.Label":            {"device": nil, "diskSelector": map[string]any{"minSize": "900G"}, "format": true},
}

// example is a spec that holds the example of one key.
type example struct {
	field field
	// path is that of the key in the spec.
	path  string
	scope scope
	// refused tells that a rule keeps the key out of the scope.
	refused bool
	tree    map[string]any
	// parent is the part of the tree that the key is in.
	parent map[string]any
}

func (e example) text(t *testing.T) []byte {
	t.Helper()
	text, err := yaml.Marshal(e.tree)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func testModel(t *testing.T) *model {
	t.Helper()
	s, err := readSource(os.DirFS("../.."), specFolders...)
	if err != nil {
		t.Fatal(err)
	}
	m, err := newModel(s)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// examples puts the example of every key at every place where the key may be by the types.
func (m *model) examples(t *testing.T) []example {
	t.Helper()
	var all []example
	for _, b := range m.blocks {
		for _, p := range b.places {
			for _, f := range b.fields {
				all = append(all, m.example(t, f, p))
			}
		}
	}
	return all
}

func (m *model) example(t *testing.T, f field, at place) example {
	t.Helper()
	e := example{field: f, scope: at.scope, tree: map[string]any{}}
	if err := yaml.Unmarshal([]byte(base), &e.tree); err != nil {
		t.Fatal(err)
	}
	key := at.child(f.key, "")
	below := key.below
	if below == "" {
		below = key.full
	}
	e.refused = !slices.Contains(m.where[below], at.scope)
	parsed := e.tree["spec"].(map[string]any)
	switch runtime, _, _ := strings.Cut(below, "."); runtime {
	case "butane", "butane[]":
		parsed["profile"] = "flatcar-containerd"
	case "docker":
		parsed["profile"], parsed["kubernetes"] = "centos7-docker", map[string]any{"version": "v1.17.4"}
	case "crio":
		parsed["profile"] = "debian12-crio"
	}
	if below == "kubernetes.digests" { // its example is a program that these machines fetch
		parsed["profile"], parsed["kubernetes"] = "flatcar-containerd", map[string]any{"version": "v1.36.4"}
	}
	if strings.Contains(key.full, "charts[]") {
		digests := map[string]any{"https://traefik.github.io/charts/traefik:37.1.0": strings.Repeat("0", 64)}
		parsed["kubernetes"] = map[string]any{"digests": digests}
	}
	e.put(t, m, e.tree, m.blocks[0], strings.Split(key.full, "."), "")
	return e
}

// put writes the example at the end of a path, and what the blocks on the way demand.
func (e *example) put(t *testing.T, m *model, tree map[string]any, b *block, path []string, walked string) {
	t.Helper()
	key, isList := strings.CutSuffix(path[0], "[]")
	index := slices.IndexFunc(b.allFields(), func(f field) bool { return f.key == key })
	if index < 0 {
		t.Fatalf("%s has no %s", b.structure.Name(), key)
	}
	f := b.allFields()[index]
	walked = joinPath(walked, key)
	defer addSiblings(tree, f)
	if len(path) == 1 {
		value, err := readExample(f)
		if err != nil {
			t.Fatal(err)
		}
		tree[key] = value
		e.parent = tree
		e.path = walked
		return
	}
	var child map[string]any
	rest := path[1:]
	switch {
	case isList:
		items, _ := tree[key].([]any)
		if len(items) == 0 {
			items = []any{map[string]any{}}
		}
		tree[key] = items
		child = items[0].(map[string]any)
		walked += "[0]"
	case rest[0] == "NAME":
		child = map[string]any{}
		tree[key] = map[string]any{"lan9": child}
		rest = rest[1:]
		walked += ".lan9"
	default:
		child, _ = tree[key].(map[string]any)
		if child == nil {
			child = map[string]any{}
		}
		tree[key] = child
	}
	inner := m.block(innermost(f.shape).structure)
	inner.complete(t, child)
	e.put(t, m, child, inner, rest, walked)
}

// innermost is the shape of a list's items, a map's values, or of the field itself.
func innermost(s shape) shape {
	for s.item != nil {
		s = *s.item
	}
	return s
}

func addSiblings(tree map[string]any, f field) {
	for name, value := range siblings[f.owner] {
		tree[name] = value
		if value == nil {
			delete(tree, name)
		}
	}
}

// complete adds the keys that a block has to have.
func (b *block) complete(t *testing.T, tree map[string]any) {
	t.Helper()
	c := b.choice
	chosen := len(c.oneOf) == 0 || slices.ContainsFunc(c.oneOf, func(key string) bool { return tree[key] != nil })
	for _, f := range b.allFields() {
		_, written := tree[f.key]
		if written || (!f.required && (chosen || f.key != c.oneOf[0])) {
			continue
		}
		value, err := readExample(f)
		if err != nil {
			t.Fatal(err)
		}
		tree[f.key] = value
	}
}

// check decodes, completes and validates a spec.
func check(text []byte) []problem.Problem {
	problems := &problem.List{File: "c.yaml"}
	var c spec.Cluster
	decode.Into(&c, text, problems)
	c.Default(facts)
	c.Validate(facts, problems)
	return problems.Sorted()
}

func errorsOf(found []problem.Problem) []problem.Problem {
	return slices.DeleteFunc(slices.Clone(found), func(p problem.Problem) bool { return p.Severity != problem.Error })
}

// TestExamplesMeetTheRules: an example that gen refuses teaches a mistake, and a place that docs/reference/generated/spec.md names has to
// be one where gen takes the key.
func TestExamplesMeetTheRules(t *testing.T) {
	m := testModel(t)
	all := m.examples(t)
	if len(all) < 500 {
		t.Fatalf("only %d examples were found", len(all))
	}
	refused := map[string]bool{}
	for _, e := range all {
		found := errorsOf(check(e.text(t)))
		if e.refused {
			refused[e.path] = true
			if len(found) == 0 {
				t.Errorf("%s is taken, though refusedAt says that it is not", e.path)
			}
			continue
		}
		if len(found) > 0 {
			t.Errorf("the example of %s at %s: %s\n%s", e.field.owner, e.path, fmt.Sprint(found), e.text(t))
		}
	}
	for path := range maps.Keys(refusedAt) {
		if !slices.ContainsFunc(slices.Collect(maps.Keys(refused)),
			func(p string) bool { return strings.Contains(strings.ReplaceAll(p, "[0]", "[]"), path) }) {
			t.Errorf("refusedAt names %s, which stands nowhere", path)
		}
	}
}
