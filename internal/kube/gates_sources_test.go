//go:build consumers

package kube

import (
	"encoding/json"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var sources = flag.String("sources", "", "the folder k8s.io of a module cache with the releases to read, for -update")

// gateSources are the folders with the feature gates that all programs share, by module.
var gateSources = map[string][]string{"k8s.io/kubernetes": {"pkg/features"}, "k8s.io/apiserver": {"pkg/features"},
	"k8s.io/apiextensions-apiserver": {"pkg/features"}, "k8s.io/controller-manager": {"pkg/features"}, "k8s.io/client-go": {"features"},
	"k8s.io/component-base": {"logs", "metrics", "featuregate"}}

// TestGates holds gates.txt against the sources that the tests' kubeadms are built from. -update reads the newest
// patch of each minor version that a folder has, and keeps what the files say of the others.
func TestGates(t *testing.T) {
	if *update {
		writeGates(t)
		return
	}
	modules, err := filepath.Glob("../../test/tools/kubeadm-v*")
	if err != nil || len(modules) < 3 {
		t.Fatalf("there are %d modules of kubeadm (%v)", len(modules), err)
	}
	for _, module := range modules {
		version, err := Parse(strings.TrimPrefix(filepath.Base(module), "kubeadm-"))
		if err != nil {
			t.Fatal(err)
		}
		read, whole := gateReader{minor: version.Minor}, true
		for name, folders := range gateSources {
			if source, _ := moduleFolderIfAny(module, name); source != "" {
				read.folders(t, source, folders)
			} else {
				whole = false
			}
		}
		known := map[string]string{}
		for _, name := range version.Gates() {
			gate, _ := version.Gate(name)
			known[name] = gate.text()
		}
		states := read.states()
		if !whole { // an old kubeadm is built without some of the modules: their gates are in no source here
			maps.DeleteFunc(known, func(name, _ string) bool { return states[name] == "" })
		}
		if diff := cmp.Diff(states, known); diff != "" {
			t.Errorf("the feature gates of %s (-its sources +gates.txt):\n%s", version, diff)
		}
		kubernetes, _ := moduleFolderIfAny(module, "k8s.io/kubernetes")
		for file, table := range nameTables {
			if diff := cmp.Diff(slices.Sorted(maps.Keys(table.read(t, kubernetes, version.Minor))), table.names(version)); diff != "" {
				t.Errorf("the names of %s (-its sources +%s):\n%s", version, file, diff)
			}
		}
	}
}

// nameTables are the files with names alone: how they are read from a version's sources, and what the package says of a version.
var nameTables = map[string]struct {
	read  func(t *testing.T, kubernetes string, minor int) map[string]string
	names func(Version) []string
}{
	"plugins.txt":     {readPlugins, Version.AdmissionPlugins},
	"apis.txt":        {readAPIs, Version.APIs},
	"controllers.txt": {readControllers, Version.Controllers},
	"kinds.txt":       {readKinds, Version.Kinds},
}

// writeGates reads all minor versions and writes what each changed.
func writeGates(t *testing.T) {
	var gates changes
	names := map[string]*changes{}
	for file := range nameTables {
		names[file] = &changes{}
	}
	for minor := OldestMinor; minor <= NewestMinor; minor++ {
		if found, _ := filepath.Glob(fmt.Sprintf("%s/kubernetes@v1.%d.*", *sources, minor)); len(found) == 0 && minor < NewestMinor {
			gates.add(minor, statesIn(t, "gates.txt", minor))
			for file := range nameTables {
				names[file].add(minor, statesIn(t, file, minor))
			}
			continue
		}
		read := gateReader{minor: minor}
		for name, folders := range gateSources {
			found, _ := filepath.Glob(fmt.Sprintf("%s@v[01].%d.*", filepath.Join(*sources, filepath.Base(name)), minor))
			if len(found) == 0 {
				continue
			}
			read.folders(t, found[len(found)-1], folders)
			for file, table := range nameTables {
				if name == "k8s.io/kubernetes" {
					names[file].add(minor, table.read(t, found[len(found)-1], minor))
				}
			}
		}
		if len(read.states()) < 80 {
			t.Fatalf("1.%d has %d feature gates in %s", minor, len(read.states()), *sources)
		}
		gates.add(minor, read.states())
	}
	gates.write(t, "gates.txt")
	for file, table := range names {
		table.write(t, file)
	}
}

// statesIn returns what gates.txt or one of nameTables says of a minor version, by name.
func statesIn(t *testing.T, file string, minor int) map[string]string {
	t.Helper()
	states := map[string]string{}
	for line := range strings.Lines(readSource(t, file)) {
		words := strings.Fields(line)
		for _, change := range words[1:] {
			number, state, _ := strings.Cut(change, ":")
			if since, _ := strconv.Atoi(number); since <= minor {
				states[words[0]] = state
			}
		}
	}
	return states
}

// changes are the lines of gates.txt or of one of nameTables, and the last state of each name.
type changes struct{ lines, last map[string]string }

func (c *changes) add(minor int, now map[string]string) {
	if c.lines == nil {
		c.lines, c.last = map[string]string{}, map[string]string{}
	}
	for name := range c.last {
		if now[name] == "" {
			now[name] = "gone"
		}
	}
	for name, state := range now {
		if state != c.last[name] {
			c.lines[name] += fmt.Sprintf(" %d:%s", minor, state)
			c.last[name] = state
		}
	}
}

func (c *changes) write(t *testing.T, file string) {
	t.Helper()
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(c.lines)) {
		text.WriteString(name + c.lines[name] + "\n")
	}
	if err := os.WriteFile(file, []byte(text.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}

// pluginNames finds the entries of AllOrderedPlugins, whose names are in the comments behind them.
var pluginNames = regexp.MustCompile(`(?m)^\s+\w+\.PluginName,\s+// (\w+)$`)

func readPlugins(t *testing.T, kubernetes string, _ int) map[string]string {
	t.Helper()
	names := map[string]string{}
	for _, name := range pluginNames.FindAllStringSubmatch(readSource(t, kubernetes, "pkg/kubeapiserver/options/plugins.go"), -1) {
		names[name[1]] = "on"
	}
	if names["PodPriority"] != "" { // a comment that is wrong
		delete(names, "PodPriority")
		names["Priority"] = "on"
	}
	return names
}

var (
	installedGroups   = regexp.MustCompile(`(?m)^\s+_ "k8s\.io/kubernetes/pkg/apis/(\w+)/install"`)
	installedVersions = regexp.MustCompile(`"k8s\.io/kubernetes/pkg/apis/\w+/(v\w+)"`)
	groupName         = regexp.MustCompile(`(?m)^const GroupName = "(.*)"`)
)

// readAPIs reads which versions of APIs kube-apiserver registers. Those of CustomResourceDefinition and APIService come from modules that
// kubeadm is not built from; all versions have the same, but that 1.15 lacks apiextensions.k8s.io/v1.
func readAPIs(t *testing.T, kubernetes string, minor int) map[string]string {
	t.Helper()
	names := map[string]string{"apiextensions.k8s.io/v1beta1": "on", "apiregistration.k8s.io/v1beta1": "on",
		"apiregistration.k8s.io/v1": "on"}
	if minor > 15 {
		names["apiextensions.k8s.io/v1"] = "on"
	}
	folder := "pkg/controlplane"
	if _, err := os.Stat(filepath.Join(kubernetes, folder)); err != nil {
		folder = "pkg/master" // before 1.21
	}
	for _, group := range installedGroups.FindAllStringSubmatch(readSource(t, kubernetes, folder, "import_known_versions.go"), -1) {
		name := groupName.FindStringSubmatch(readSource(t, kubernetes, "pkg/apis", group[1], "register.go"))
		if name == nil {
			t.Fatalf("%s names no group", group[1])
		}
		install := readSource(t, kubernetes, "pkg/apis", group[1], "install/install.go")
		for _, version := range installedVersions.FindAllStringSubmatch(install, -1) {
			names[strings.TrimPrefix(name[1]+"/"+version[1], "/")] = "on"
		}
	}
	return names
}

// readKinds reads which objects can be made, as GROUP/VERSION/KIND, from the description of the API. The API server of that
// description serves every version. So off are those that a server does not serve by itself: alpha versions, and the old ones of
// apps and extensions from 1.16 on (DefaultAPIResourceConfigSource).
func readKinds(t *testing.T, kubernetes string, minor int) map[string]string {
	t.Helper()
	var api struct {
		Paths map[string]struct {
			Post struct {
				Kind struct{ Group, Version, Kind string } `json:"x-kubernetes-group-version-kind"`
			}
		}
	}
	if err := json.Unmarshal([]byte(readSource(t, kubernetes, "api/openapi-spec/swagger.json")), &api); err != nil {
		t.Fatal(err)
	}
	names := map[string]string{}
	for path, methods := range api.Paths {
		made := methods.Post.Kind
		if made.Kind == "" || strings.Contains(path, "/{name}/") { // such as a pod's eviction
			continue
		}
		name := strings.TrimPrefix(made.Group+"/"+made.Version+"/"+made.Kind, "/")
		names[name] = "on"
		old := strings.HasPrefix(name, "apps/v1beta") || (made.Group == "extensions" && made.Kind != "Ingress")
		if strings.Contains(made.Version, "alpha") || (old && minor >= 16) {
			names[name] = "off"
		}
	}
	if len(names) < 60 {
		t.Fatalf("%s has %d kinds of objects", kubernetes, len(names))
	}
	return names
}

// controllerNames finds the names of controllers: as they are registered up to 1.27, as constants and with their older names from 1.28 on,
// and the constants for those of the module cloud-provider.
var controllerNames = []*regexp.Regexp{
	regexp.MustCompile(`(?m)^\s+(?:controllers\[|register\(|saTokenControllerName = )"([\w-]+)"`),
	regexp.MustCompile(`(?m)^\s+\w+Controller += "([\w-]+)"`), regexp.MustCompile(`(?m)^\s+"([\w-]+)": +(?:cpnames\.)?\w+Controller,`),
	regexp.MustCompile(`aliases: +\[\]string{"([\w-]+)"}`), regexp.MustCompile(`(?:name: +|register\()cpnames\.(\w+)`),
}

func readControllers(t *testing.T, kubernetes string, _ int) map[string]string {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(kubernetes, "cmd/kube-controller-manager/*", "*.go"))
	names := map[string]string{}
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		for _, pattern := range controllerNames {
			for _, name := range pattern.FindAllStringSubmatch(readSource(t, file), -1) {
				names[name[1]] = "on"
			}
		}
	}
	for constant, name := range map[string]string{"ServiceLBController": "service-lb-controller",
		"NodeRouteController": "node-route-controller", "CloudNodeLifecycleController": "cloud-node-lifecycle-controller"} {
		if names[constant] != "" {
			names[name] = "on"
			delete(names, constant)
		}
	}
	if len(names) < 30 {
		t.Fatalf("%s has %d controllers", kubernetes, len(names))
	}
	return names
}

func readSource(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// text is a gate as gates.txt has it.
func (g Gate) text() string {
	text := "off"
	if g.On {
		text = "on"
	}
	if g.Locked {
		text += "!"
	}
	if len(g.Needs) > 0 {
		text += ">" + strings.Join(g.Needs, ",")
	}
	return text
}

// gateReader collects what a release's sources say about feature gates.
type gateReader struct {
	minor int
	// names are the gates by their constants; gates and needs are by constants as well.
	names map[string]string
	gates map[string]Gate
	needs map[string][]string
}

func (r *gateReader) folders(t *testing.T, source string, folders []string) {
	t.Helper()
	if r.names == nil {
		r.names = map[string]string{}
		r.gates = map[string]Gate{}
		r.needs = map[string][]string{}
	}
	for _, folder := range folders {
		_ = filepath.WalkDir(filepath.Join(source, folder), func(path string, _ os.DirEntry, err error) error {
			if err == nil && strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") { // not every release has every folder
				file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
				if err != nil {
					t.Fatal(err)
				}
				ast.Inspect(file, r.read)
			}
			return nil
		})
	}
}

// read takes the constants of feature gates, and the entries of maps of them.
func (r *gateReader) read(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.ValueSpec:
		if len(n.Values) == 1 && isFeature(n.Type) {
			r.names[n.Names[0].Name] = word(n.Values[0])
		}
		if strings.HasSuffix(n.Names[0].Name, "Dependencies") {
			r.readNeeds(n)
			return false
		}
	case *ast.KeyValueExpr:
		specs, literal := n.Value.(*ast.CompositeLit)
		if key := constant(n.Key); literal && key != "" {
			if gate, known := r.spec(specs); known {
				r.gates[key] = gate
			}
		}
	}
	return true
}

func (r *gateReader) readNeeds(n *ast.ValueSpec) {
	ast.Inspect(n, func(n ast.Node) bool {
		entry, ok := n.(*ast.KeyValueExpr)
		if !ok {
			return true
		}
		if list, ok := entry.Value.(*ast.CompositeLit); ok {
			for _, item := range list.Elts {
				r.needs[constant(entry.Key)] = append(r.needs[constant(entry.Key)], constant(item))
			}
		}
		return false
	})
}

// constant is the name of a constant, of this package or of another.
func constant(n ast.Expr) string {
	switch n := n.(type) {
	case *ast.Ident:
		return n.Name
	case *ast.SelectorExpr:
		return n.Sel.Name
	}
	return ""
}

// spec reads {Default: true, LockToDefault: true}, or a list of these of which the last one counts that is not of a later version.
func (r *gateReader) spec(literal *ast.CompositeLit) (gate Gate, known bool) {
	if len(literal.Elts) == 0 {
		return gate, false
	}
	if _, single := literal.Elts[0].(*ast.KeyValueExpr); !single {
		for _, element := range literal.Elts {
			one, ok := element.(*ast.CompositeLit)
			if !ok {
				return gate, false
			}
			if since, _ := field(one, "Version"); since != nil && minorOf(since) > r.minor {
				continue
			}
			gate, known = r.spec(one)
		}
		return gate, known
	}
	stage, staged := field(literal, "PreRelease")
	if !staged || constant(stage) == "PreAlpha" {
		return gate, false
	}
	on, _ := field(literal, "Default")
	locked, _ := field(literal, "LockToDefault")
	// The one default that is no literal is that of ContextualLogging.
	gate.On, gate.Locked = constant(on) == "true" || constant(on) == "contextualLoggingDefault", constant(locked) == "true"
	return gate, true
}

func field(literal *ast.CompositeLit, name string) (ast.Expr, bool) {
	for _, element := range literal.Elts {
		if entry, ok := element.(*ast.KeyValueExpr); ok && constant(entry.Key) == name {
			return entry.Value, true
		}
	}
	return nil, false
}

// minorOf reads version.MustParse("1.MINOR") and version.MajorMinor(1, MINOR).
func minorOf(since ast.Expr) (minor int) {
	if call, ok := since.(*ast.CallExpr); ok {
		if literal, ok := call.Args[len(call.Args)-1].(*ast.BasicLit); ok {
			minor, _ = strconv.Atoi(strings.TrimPrefix(strings.Trim(literal.Value, `"`), "1."))
		}
	}
	return minor
}

// states are the gates as gates.txt has them, by name.
func (r *gateReader) states() map[string]string {
	states := map[string]string{}
	for key, gate := range r.gates {
		for _, needed := range r.needs[key] {
			gate.Needs = append(gate.Needs, r.names[needed])
		}
		slices.Sort(gate.Needs)
		if r.names[key] != "" {
			states[r.names[key]] = gate.text()
		}
	}
	return states
}
