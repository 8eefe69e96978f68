package golden_test

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os/exec"
	"strings"
	"testing"
)

// goList is a line of go list for each package.
func goList(t *testing.T, args ...string) []string {
	t.Helper()
	cmd := exec.Command("go", append([]string{"list", "-tags", "libsqlite3"}, args...)...)
	cmd.Dir = "../.."
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list %q: %v", args, err)
	}
	return strings.Split(strings.TrimSpace(string(out)), "\n")
}

// TestWhoImportsWhat: what may be replaced one day is imported in one place (docs/decisions.md), and gen, which is pure
// Go, gets nothing of the store.
func TestWhoImportsWhat(t *testing.T) {
	only := map[string]string{
		"github.com/coreos/butane/":         "muster/internal/render/ignition",
		"github.com/coreos/ignition/":       "muster/internal/render/ignition",
		"github.com/canonical/go-dqlite/":   "muster/internal/rendezvous/dqlite",
		"go.etcd.io/bbolt":                  "muster/internal/rendezvous/etcddata",
		"muster/internal/rendezvous/dqlite": "muster/cmd/rendezvous",
	}
	found := map[string]bool{}
	for _, line := range goList(t, "-f", `{{.ImportPath}} {{join .Imports " "}}`, "./...") {
		importer, imports, _ := strings.Cut(line, " ")
		for _, path := range strings.Fields(imports) {
			for prefix, allowed := range only {
				switch {
				case !strings.HasPrefix(path, prefix), importer == "muster/test/etcdtest":
				case importer == allowed:
					found[prefix] = true
				default:
					t.Errorf("%s imports %s, which only %s may", importer, path, allowed)
				}
			}
		}
	}
	if len(found) != len(only) {
		t.Errorf("of %v only %v are imported at all", only, found)
	}
	for _, path := range goList(t, "-deps", "./cmd/gen") {
		if strings.HasPrefix(path, "github.com/canonical/go-dqlite/") || strings.HasPrefix(path, "muster/internal/rendezvous/dqlite") {
			t.Errorf("gen depends on %s", path)
		}
	}
}

// layers go from the bottom to the top. A package imports only from its own layer and from those before it.
var layers = []struct{ what, packages string }{
	{"basics", "durable fault layout problem shell terminal version yamltext"},
	{"texts and facts", "decode kube"},
	{"files from the network", "debian download"},
	{"what runs on machines: credentials and formats", "secrets/credential backup rendezvous"},
	{"what runs on machines: the rendezvous", `rendezvous/agent rendezvous/client rendezvous/config rendezvous/dqlite rendezvous/etcddata
		rendezvous/formation rendezvous/kubernetes rendezvous/limit rendezvous/operator rendezvous/server`},
	{"the rendezvous' command, which must not have the operator's secrets", "/cmd/rendezvous"},
	{"a planned machine", "node"},
	{"encoders, which never see the spec", "render render/cloudinit render/ignition render/payload media/iso media/pxe outdir"},
	{"what gen carries and is given", "/profiles /templates rendezvous/binaries secrets"},
	{"the spec", "spec"},
	{"the plan", "plan"},
	{"readers of plans", "advice bake diff explain mirror netboot redact"},
	{"the way from a spec to its files", "generate"},
	{"parts of single commands", "golden installer kubeconfig osimage pin starter status vmnet"},
	{"what commands call", "operate project serve vm vm/local"},
	{"commands", "/cmd/gen specdoc"},
}

func TestNoImportRunsUpward(t *testing.T) {
	layerOf := map[string]int{}
	for i, layer := range layers {
		for name := range strings.FieldsSeq(layer.packages) {
			if !strings.HasPrefix(name, "/") {
				name = "/internal/" + name
			}
			layerOf["muster"+name] = i
		}
	}
	unseen := maps.Clone(layerOf)
	for _, line := range goList(t, "-f", `{{.ImportPath}} {{join .Imports " "}}`, "./...") {
		importer, imports, _ := strings.Cut(line, " ")
		own, known := layerOf[importer]
		delete(unseen, importer)
		if !known {
			if !strings.HasPrefix(importer, "muster/test/") {
				t.Errorf("%s is in no layer: add it to the lowest one that has all it imports", importer)
			}
			continue
		}
		for path := range strings.FieldsSeq(imports) {
			if layer, known := layerOf[path]; layer > own || !known && strings.HasPrefix(path, "muster/test/") {
				t.Errorf("%s, in the layer %q, imports %s, which is above it", importer, layers[own].what, path)
			}
		}
	}
	if len(unseen) > 0 {
		t.Errorf("the layers have packages that do not exist: %v", unseen)
	}
}

// eachFileOfGen parses the files that gen is made of, without tests.
func eachFileOfGen(t *testing.T, visit func(pkg string, file *ast.File, place func(ast.Node) token.Position)) {
	t.Helper()
	const format = `{{if .Module}}{{if .Module.Main}}{{range .GoFiles}}{{$.ImportPath}} {{$.Dir}}/{{.}}{{"\n"}}{{end}}{{end}}{{end}}`
	set := token.NewFileSet()
	for _, line := range goList(t, "-deps", "-f", format, "./cmd/gen") {
		pkg, name, _ := strings.Cut(line, " ")
		file, err := parser.ParseFile(set, name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		visit(pkg, file, func(n ast.Node) token.Position { return set.Position(n.Pos()) })
	}
}

// The guards of the secrets and of the output folder are in internal/project, so no other part of gen may go past it.
func TestOnlyProjectWritesAndHasSecrets(t *testing.T) {
	used := map[string]bool{"outdir.Write": false, "outdir.Finish": false, "secrets.New": false, "secrets.Load": false,
		"secrets.Read": false, "generate.FromFile": false, "generate.From": true}
	eachFileOfGen(t, func(pkg string, file *ast.File, place func(ast.Node) token.Position) {
		imported := map[string]string{}
		for _, spec := range file.Imports {
			name, _ := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), "muster/internal/")
			imported[cmp.Or(spec.Name, ast.NewIdent(name)).Name] = name
			if pkg == "muster/cmd/gen" && name == "secrets" {
				t.Errorf("%s: commands get their secrets from internal/project", place(spec))
			}
		}
		for n := range ast.Preorder(file) {
			if selector, ok := n.(*ast.SelectorExpr); ok {
				name := imported[types.ExprString(selector.X)] + "." + selector.Sel.Name
				if _, guarded := used[name]; guarded && pkg == "muster/internal/project" {
					used[name] = true
				} else if guarded {
					t.Errorf("%s: only internal/project may use %s", place(n), name)
				}
			}
		}
	})
	for name, is := range used {
		if !is {
			t.Errorf("internal/project does not use %s: has it another name now?", name)
		}
	}
}

// A panic in a goroutine that does not catch it would end gen with a traceback and the exit code of wrong usage.
func TestGoroutinesCatchPanics(t *testing.T) {
	found := 0
	eachFileOfGen(t, func(pkg string, file *ast.File, place func(ast.Node) token.Position) {
		if pkg == "muster/internal/rendezvous" { // gen has it for its types; its goroutines run on control planes
			return
		}
		for n := range ast.Preorder(file) {
			var started ast.Expr
			switch n := n.(type) {
			case *ast.GoStmt:
				started = n.Call.Fun
			case *ast.CallExpr:
				if method, ok := n.Fun.(*ast.SelectorExpr); ok && (method.Sel.Name == "Go" || method.Sel.Name == "TryGo") {
					started = n.Args[0]
				}
			}
			if started == nil {
				continue
			}
			found++
			if literal, ok := started.(*ast.FuncLit); ok && len(literal.Body.List) > 0 {
				if first, ok := literal.Body.List[0].(*ast.DeferStmt); ok && types.ExprString(first.Call) == "fault.Catch()" {
					continue
				}
			}
			t.Errorf("%s: start a function literal that begins with defer fault.Catch()", place(n))
		}
	})
	if found == 0 {
		t.Error("no goroutine was found")
	}
}
