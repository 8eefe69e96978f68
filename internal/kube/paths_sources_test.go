//go:build consumers

package kube

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// pathUsage finds the descriptions of flags that could name a path.
var pathUsage = regexp.MustCompile(`(?i)\b(files?|filename|keyfile|paths?|directory|socket|kubeconfig|pem-encoded|certificate authority)\b`)

// noPaths are flags whose description only mentions a path of another flag, and two that control planes do not use: kubeadm mounts
// the folder of flex-volume-plugin-dir itself, and with write-config-to the scheduler ends.
const noPaths = "address authorization-always-allow-paths etcd-prefix kube-api-content-type kube-api-qps lock-object-name " +
	"lock-object-namespace master policy-configmap-namespace requestheader-allowed-names vmodule log-file-size " +
	"flex-volume-plugin-dir write-config-to"

// TestPathsOfSources holds paths.txt against the descriptions of flags in the sources of all of the tests' kubeadms.
func TestPathsOfSources(t *testing.T) {
	modules, err := filepath.Glob("../../test/tools/kubeadm-v*")
	if err != nil || len(modules) < 3 {
		t.Fatalf("there are %d modules of kubeadm (%v)", len(modules), err)
	}
	described, declared := map[string]bool{}, map[string]bool{}
	for _, module := range modules {
		for program, sources := range flagSources {
			if program == "kubelet" {
				continue
			}
			for source, folders := range sources {
				for _, folder := range folders {
					readUsages(t, filepath.Join(moduleFolder(t, module, source), folder), described, declared)
				}
			}
		}
	}
	last, err := Parse(strings.TrimPrefix(filepath.Base(modules[len(modules)-1]), "kubeadm-"))
	if err != nil {
		t.Fatal(err)
	}
	for program := range flagSources { // a flag of a later version is in none of these sources
		for _, flag := range (Version{Major: 1, Minor: NewestMinor}).Flags(program) {
			if !slices.Contains(last.Flags(program), flag) {
				declared[flag] = true
			}
		}
	}
	others := " " + noPaths + " "
	for flag := range described {
		if FlagPathUse(flag) == "" && !strings.Contains(others, " "+flag+" ") {
			t.Errorf("--%s may name a path, and is neither in paths.txt nor in noPaths", flag)
		}
	}
	for flag := range pathUseByFlag() {
		// Those of cloud-provider and controller-manager are in modules that kubeadm is not built from.
		_, ofKlog := removedFlags()["kube-scheduler"][flag] // which all programs had
		if !declared[flag] && !ofKlog && flag != "cloud-config" && flag != "leader-migration-config" {
			t.Errorf("no version has --%s of paths.txt", flag)
		}
	}
	if len(described) < 50 {
		t.Errorf("only %d descriptions name a path", len(described))
	}
}

// readUsages notes the flags of pflag's functions, fs.StringVar(&o.Name, "name", o.Name, "Path to ..."), and those whose description
// names a path.
func readUsages(t *testing.T, folder string, described, declared map[string]bool) {
	t.Helper()
	_ = filepath.WalkDir(folder, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return nil // not every release has every folder
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			call, ok := n.(*ast.CallExpr)
			if !ok || len(call.Args) < 3 {
				return true
			}
			function, ok := call.Fun.(*ast.SelectorExpr)
			if !ok || !strings.HasSuffix(strings.TrimSuffix(function.Sel.Name, "P"), "Var") || flagKind(function.Sel.Name) != "any" {
				return true
			}
			flag, usage := text(call.Args[1]), text(call.Args[len(call.Args)-1])
			declared[flag] = true
			if flag != "" && pathUsage.MatchString(usage) {
				described[flag] = true
			}
			return true
		})
		return nil
	})
}

// text joins the texts in an expression. A name stands for the constant or variable of the same file.
func text(n ast.Expr) string {
	var all strings.Builder
	ast.Inspect(n, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.BasicLit:
			all.WriteString(word(n))
		case *ast.Ident:
			if n.Obj != nil {
				if spec, ok := n.Obj.Decl.(*ast.ValueSpec); ok && len(spec.Values) == 1 {
					all.WriteString(text(spec.Values[0]))
				}
			}
		}
		return true
	})
	return all.String()
}
