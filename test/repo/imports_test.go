package repo_test

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os/exec"
	"slices"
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

// TestWhoImportsWhat: what may be replaced one day is imported in one place (contributing/decisions.md), and gen, which
// is pure Go, gets nothing of the store.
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
				case !strings.HasPrefix(path, prefix), importer == "muster/test/support/etcdtest":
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

// folders go from the bottom to the top. A package imports only from its own folder and from those before it.
var folders = []string{
	"internal/base", "internal/decode", "internal/kube", "profiles", "templates", "internal/secrets", "internal/rendezvous",
	"cmd/rendezvous", "internal/node", "internal/outdir", "internal/render", "internal/download", "internal/spec", "internal/plan",
	"internal/generate", "internal/inspect", "internal/operate", "internal/project", "internal/provision", "cmd/gen", "cmd/specdoc",
}

// folderOf returns the index in folders of the folder that a package is in, or -1.
func folderOf(path string) int {
	return slices.IndexFunc(folders, func(folder string) bool { return strings.HasPrefix(path+"/", "muster/"+folder+"/") })
}

func TestNoImportRunsUpward(t *testing.T) {
	seen := map[int]bool{}
	for _, line := range goList(t, "-f", `{{.ImportPath}} {{join .Imports " "}}`, "./...") {
		importer, imports, _ := strings.Cut(line, " ")
		if strings.HasPrefix(importer, "muster/test/") {
			continue
		}
		own := folderOf(importer)
		if own < 0 {
			t.Errorf("%s is in none of %v: move it below the stage or the group of commands that it serves", importer, folders)
			continue
		}
		seen[own] = true
		for path := range strings.FieldsSeq(imports) {
			if folderOf(path) > own || strings.HasPrefix(path, "muster/test/") {
				t.Errorf("%s imports %s, which comes after %s", importer, path, folders[own])
			}
		}
	}
	for i, folder := range folders {
		if !seen[i] {
			t.Errorf("%s has no package", folder)
		}
	}
}

// The rendezvous runs on machines, which must not have the operator's secrets. Encoders get a plan, and decide nothing.
func TestWhatPackagesNeverSee(t *testing.T) {
	for user, forbidden := range map[string][]string{
		"./cmd/rendezvous":      {"muster/internal/secrets", "muster/internal/rendezvous/binaries", "muster/profiles", "muster/templates"},
		"./internal/render/...": {"muster/internal/secrets", "muster/profiles", "muster/templates"},
		"./internal/outdir/...": {"muster/internal/secrets", "muster/profiles", "muster/templates"},
	} {
		for _, path := range goList(t, "-deps", user) {
			if slices.Contains(forbidden, path) {
				t.Errorf("%s depends on %s", user, path)
			}
		}
	}
}

// What operations share knows none of them, and no operation can reach the state of another.
func TestOperationsStayApart(t *testing.T) {
	for user, forbidden := range map[string]string{
		"operate/kubeapi":     "generate operate/apply/change operate/session",
		"operate/session":     "generate operate/apply/change operate/rolling",
		"operate/rolling":     "generate operate/apply/change",
		"operate/apply":       "operate/remove",
		"operate/remove":      "operate/apply",
		"operate/maintenance": "operate/apply operate/remove",
		"operate":             "operate/apply",
	} {
		imported := goList(t, "-deps", "./internal/"+user)
		for path := range strings.FieldsSeq(forbidden) {
			if slices.Contains(imported, "muster/internal/"+path) {
				t.Errorf("%s depends on %s", user, path)
			}
		}
	}
}

// yaml.v3 is archived, so the places that give it text are kept few (contributing/decisions.md).
func TestWhoParsesYAML(t *testing.T) {
	allowed := []string{"decode", "generate/redact", "operate/apply/change", "operate/kubeconfig", "project", "provision/vm",
		"render/cloudinit", "generate/snippet"}
	eachFileOfGen(t, func(pkg string, file *ast.File, place func(ast.Node) token.Position) {
		if slices.Contains(allowed, strings.TrimPrefix(pkg, "muster/internal/")) {
			return
		}
		for n := range ast.Preorder(file) {
			selector, ok := n.(*ast.SelectorExpr)
			if ok && slices.Contains([]string{"yaml.Unmarshal", "yaml.NewDecoder"}, types.ExprString(selector)) {
				t.Errorf("%s: read YAML through internal/decode", place(n))
			}
		}
	})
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
		"secrets.Read": false, "generate.Layers": false, "generate.FromFile": true, "generate.From": true}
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
				if first, ok := literal.Body.List[0].(*ast.DeferStmt); ok && types.ExprString(first.Call) == "panics.Catch()" {
					continue
				}
			}
			t.Errorf("%s: start a function literal that begins with defer panics.Catch()", place(n))
		}
	})
	if found == 0 {
		t.Error("no goroutine was found")
	}
}
