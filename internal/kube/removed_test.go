//go:build consumers

package kube

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// flagSources are the folders of a program's flags, by module. The flags of modules that kubeadm is not built from, and
// those that a program takes over from klog and cadvisor, are not among them.
var flagSources = map[string]map[string][]string{
	"kubelet": {"k8s.io/kubernetes": {"cmd/kubelet", "pkg/kubelet/config"}},
	"kube-apiserver": {"k8s.io/kubernetes": {"cmd/kube-apiserver", "pkg/kubeapiserver/options", "pkg/controlplane/apiserver/options"},
		"k8s.io/apiserver": {"pkg/server/options"}, "k8s.io/component-base": {"logs", "metrics"}},
	"kube-controller-manager": {"k8s.io/kubernetes": {"cmd/kube-controller-manager"}, "k8s.io/component-base": {"logs", "metrics"}},
	"kube-scheduler":          {"k8s.io/kubernetes": {"cmd/kube-scheduler"}, "k8s.io/component-base": {"logs", "metrics"}},
}

// flagsOfOthers stand in the folders of flagSources, and are the kubelet's on Windows, those of servers that ask
// kube-apiserver who somebody is, one that pflag reads with dashes, and two that no program registers.
const flagsOfOthers = "windows-service windows-priorityclass kubeconfig authentication-kubeconfig authentication-skip-lookup " +
	"authentication-tolerate-lookup-failure " +
	"authorization-kubeconfig authorization-always-allow-paths concurrent_rc_syncs feature-gate log-file-size"

// declared are the flags that sources declare, each with the kind of its value and the key of KubeletConfiguration that means the same,
// and all words of them: a flag may be declared by a constant.
type declared struct {
	flags map[string]string
	words map[string]bool
}

// TestFlagsOfSources holds the tables of flags against the sources that the tests' kubeadms are built from: a flag that one
// release has is known; it is in the table of removed ones if a later release does not know it, and only then.
func TestFlagsOfSources(t *testing.T) {
	modules, err := filepath.Glob("../../test/tools/kubeadm-v*")
	if err != nil || len(modules) < 3 {
		t.Fatalf("there are %d modules of kubeadm (%v)", len(modules), err)
	}
	for program := range flagSources {
		known := flags(program)
		before := map[string]bool{}
		for _, module := range modules { // the oldest first
			version, err := Parse(strings.TrimPrefix(filepath.Base(module), "kubeadm-"))
			if err != nil {
				t.Fatal(err)
			}
			now := readSources(t, module, flagSources[program])
			if len(now.flags) < 10 {
				t.Errorf("%s of %s has %d flags", program, version, len(now.flags))
			}
			for flag := range before {
				if _, _, removed := version.FlagRemovedIn(program, flag); !removed && !now.words[flag] {
					t.Errorf("%s of %s no longer has --%s, which removed-flags.txt lacks", program, version, flag)
				}
			}
			for flag := range now.flags {
				before[flag] = true
				if !slices.Contains(known, flag) && !slices.Contains(strings.Fields(flagsOfOthers), flag) {
					t.Errorf("%s of %s has --%s, which flags.txt lacks", program, version, flag)
				}
				if since, later := version.FlagSince(program, flag); later {
					t.Errorf("%s of %s has --%s, which flags.txt has since %s", program, version, flag, since)
				}
				if in, _, removed := version.FlagRemovedIn(program, flag); removed {
					t.Errorf("%s of %s has --%s, which removed-flags.txt has as removed in %s", program, version, flag, in)
				}
			}
		}
	}
}

// TestFlagKinds holds the kinds of flags' values, and the keys that mean the same as the kubelet's flags, against the sources of the
// newest of the tests' kubeadms. -update -args -sources FOLDER writes them into flags.txt, from all versions that the folder has.
func TestFlagKinds(t *testing.T) {
	if *update {
		writeFlagKinds(t)
		return
	}
	modules, err := filepath.Glob("../../test/tools/kubeadm-v*")
	if err != nil || len(modules) < 3 {
		t.Fatalf("there are %d modules of kubeadm (%v)", len(modules), err)
	}
	checked := 0
	for program := range flagSources {
		for flag, want := range readSources(t, modules[len(modules)-1], flagSources[program]).flags {
			if known := kindAndKey(program, flag); known != "" && flag != "v" { // klog reads v
				checked++
				if known != want {
					t.Errorf("--%s of %s is %q in its sources, and %q in flags.txt", flag, program, want, known)
				}
			}
		}
	}
	if checked < 300 {
		t.Errorf("only %d flags were compared", checked)
	}
}

// kindAndKey returns what flags.txt says of a flag, without the version.
func kindAndKey(program, flag string) string {
	line := flagLines()[program][flag]
	return strings.TrimSpace(line.kind + " " + line.key)
}

func writeFlagKinds(t *testing.T) {
	kinds := map[string]string{}
	for minor := OldestMinor; minor <= NewestMinor; minor++ { // the newest wins
		for program, modules := range flagSources {
			for module, folders := range modules {
				found, _ := filepath.Glob(fmt.Sprintf("%s@v[01].%d.*", filepath.Join(*sources, filepath.Base(module)), minor))
				for _, source := range found {
					read := declared{map[string]string{}, map[string]bool{}}
					read.folders(t, source, folders)
					for flag, kind := range read.flags {
						kinds[program+" "+flag] = kind
					}
				}
			}
			kinds[program+" v"] = "integer" // klog's
		}
	}
	ofKubernetes, ofEtcd := firstMinors(t)
	var text strings.Builder
	for line := range strings.Lines(flagsText) {
		words := strings.Fields(line)
		flag := strings.Join(words[:2], " ")
		text.WriteString(strings.TrimSpace(flag + " " + cmp.Or(kinds[flag], kindAndKey(words[0], words[1]))))
		since := ofKubernetes[words[1]]
		if words[0] == "etcd" {
			since = ofEtcd[words[1]]
		}
		if since > OldestMinor {
			fmt.Fprintf(&text, " since:%d", since)
		}
		text.WriteString("\n")
	}
	if err := os.WriteFile("flags.txt", []byte(text.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}

// flagWord finds the words in sources that could be flags.
var flagWord = regexp.MustCompile(`"([a-z][a-z0-9-]+)"`)

// wordSources are the folders with all words that may be flags, by module.
var wordSources = map[string][]string{"k8s.io/kubernetes": {"cmd", "pkg"}, "k8s.io/apiserver": {"pkg", "plugin"},
	"k8s.io/component-base": {""}}

// etcdSources are the sources of etcd by the first minor version whose kubeadm brings them.
var etcdSources = map[int]string{15: "go.etcd.io/etcd@v3.3.*", 17: "go.etcd.io/etcd@v0.0.0-2019*", 22: "go.etcd.io/etcd/server/v3@v3.5.*",
	34: "go.etcd.io/etcd/server/v3@v3.6.*", 37: "go.etcd.io/etcd/server/v3@v3.7.*"}

// firstMinors returns the first minor version with each word of the programs' sources. If a version has not all of its modules, what the
// next one brings may be of it.
func firstMinors(t *testing.T) (kubernetes, etcd map[string]int) {
	kubernetes, etcd = map[string]int{}, map[string]int{}
	first := OldestMinor
	for minor := OldestMinor; minor <= NewestMinor; minor++ {
		whole := true
		for module, folders := range wordSources {
			found := addWords(t, kubernetes, first, fmt.Sprintf("%s@v[01].%d.*", module, minor), folders)
			whole = whole && found
		}
		if whole {
			first = minor + 1
		}
		if source := etcdSources[minor]; source != "" && !addWords(t, etcd, minor, source, []string{"embed", "etcdmain"}) {
			t.Fatalf("%s is missing", source)
		}
	}
	return kubernetes, etcd
}

// addWords notes the words that a module's folders have and that no earlier version had.
func addWords(t *testing.T, since map[string]int, minor int, module string, folders []string) (found bool) {
	sources, _ := filepath.Glob(filepath.Join(*sources, "..", module))
	for _, source := range sources {
		for _, folder := range folders {
			for word := range wordsOf(t, filepath.Join(source, folder)) {
				if since[word] == 0 {
					since[word] = minor
				}
			}
		}
	}
	return len(sources) > 0
}

func wordsOf(t *testing.T, folder string) map[string]bool {
	words := map[string]bool{}
	_ = filepath.WalkDir(folder, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") {
			for _, word := range flagWord.FindAllStringSubmatch(readSource(t, path), -1) {
				words[word[1]] = true
			}
		}
		return nil
	})
	return words
}

// readSources reads folders of the modules that a module's kubeadm is built from.
func readSources(t *testing.T, module string, sources map[string][]string) declared {
	t.Helper()
	found := declared{map[string]string{}, map[string]bool{}}
	for source, folders := range sources {
		found.folders(t, moduleFolder(t, module, source), folders)
	}
	return found
}

// folders reads those of a module's folders that the release has.
func (d declared) folders(t *testing.T, source string, folders []string) {
	t.Helper()
	for _, folder := range folders {
		_ = filepath.WalkDir(filepath.Join(source, folder), func(path string, entry fs.DirEntry, err error) error {
			if err == nil && strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") {
				d.read(t, path)
			}
			return nil
		})
	}
}

// moduleFolder is where the sources lie that one of test/tools is built from.
func moduleFolder(t *testing.T, module, source string) string {
	t.Helper()
	dir, err := moduleFolderIfAny(module, source)
	if err != nil || dir == "" {
		t.Fatalf("the sources of %s are missing (%v): run make tools", source, err)
	}
	return dir
}

// moduleFolderIfAny is empty for a source that the release does not have.
func moduleFolderIfAny(module, source string) (string, error) {
	list := exec.Command("go", "list", "-mod=readonly", "-m", "-f", "{{.Dir}}", source)
	list.Dir = module
	list.Env = append(list.Environ(), "GOWORK=off", "GOFLAGS=", "GOPROXY=off")
	dir, err := list.Output()
	return strings.TrimSpace(string(dir)), err
}

// read collects the words of a file, and those that it gives to pflag's functions: fs.StringVar(&o.Name, "name", ...).
func (d declared) read(t *testing.T, path string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(file, func(n ast.Node) bool {
		if call, ok := n.(*ast.CallExpr); ok && len(call.Args) > 2 {
			if function, ok := call.Fun.(*ast.SelectorExpr); ok && strings.HasSuffix(strings.TrimSuffix(function.Sel.Name, "P"), "Var") {
				d.flags[word(call.Args[1])] = strings.TrimSpace(flagKind(function.Sel.Name) + " " + kubeletKey(call.Args[0]))
				delete(d.flags, "")
			}
		}
		if literal, ok := n.(ast.Expr); ok {
			d.words[word(literal)] = true
		}
		return true
	})
}

// flagKind is the kind of value that one of pflag's functions reads, as fields.txt calls it.
func flagKind(function string) string {
	switch function = strings.TrimRight(strings.TrimSuffix(function, "P"),
		"0123456789"); strings.TrimRight(strings.TrimSuffix(function, "Var"), "0123456789") {
	case "Bool":
		return "boolean"
	case "Int", "Uint":
		return "integer"
	case "Float":
		return "number"
	case "Duration":
		return "duration"
	default:
		return "any"
	}
}

// kubeletKey is the key of KubeletConfiguration that a flag sets, if its variable is one of c, as cmd/kubelet calls the configuration.
func kubeletKey(variable ast.Expr) (key string) {
	ast.Inspect(variable, func(n ast.Node) bool {
		selected, ok := n.(*ast.SelectorExpr)
		if !ok {
			return key == ""
		}
		var path []string
		for {
			path = append([]string{selected.Sel.Name}, path...)
			next, more := selected.X.(*ast.SelectorExpr)
			if !more {
				break
			}
			selected = next
		}
		if root, ok := selected.X.(*ast.Ident); !ok || root.Name != "c" {
			return true
		}
		named := strings.TrimSuffix(strings.Join(path, "."), ".Duration")
		if named == "ResolverConfig" {
			named = "resolvConf"
		}
		for field := range fields() {
			if strings.EqualFold(field, "KubeletConfiguration."+named) {
				key = strings.TrimPrefix(field, "KubeletConfiguration.")
			}
		}
		return false
	})
	return key
}

// isFeature reports whether a type is that of a feature gate's name.
func isFeature(n ast.Expr) bool {
	if selected, ok := n.(*ast.SelectorExpr); ok {
		n = selected.Sel
	}
	name, ok := n.(*ast.Ident)
	return ok && name.Name == "Feature"
}

// word is the text of a literal that could be a flag's name.
func word(n ast.Expr) string {
	literal, ok := n.(*ast.BasicLit)
	if !ok || literal.Kind != token.STRING {
		return ""
	}
	text, _ := strconv.Unquote(literal.Value)
	return text
}
