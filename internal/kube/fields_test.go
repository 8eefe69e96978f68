//go:build consumers

package kube

import (
	"encoding/json"
	"errors"
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "rewrite fields.txt")

// documentTypes are the packages with the Go types of the documents that kubeadm and the programs of the control plane read, by the name
// that the documents have in fields.txt. A type with another name than its document follows the package. Each release has some of the
// packages.
var documentTypes = map[string]string{
	"KubeletConfiguration": "k8s.io/kubelet/config/v1beta1", "KubeProxyConfiguration": "k8s.io/kube-proxy/config/v1alpha1",
	"v1beta2/ClusterConfiguration": kubeadmTypes + "v1beta2", "v1beta2/InitConfiguration": kubeadmTypes + "v1beta2",
	"v1beta2/JoinConfiguration":    kubeadmTypes + "v1beta2",
	"v1beta3/ClusterConfiguration": kubeadmTypes + "v1beta3", "v1beta3/InitConfiguration": kubeadmTypes + "v1beta3",
	"v1beta3/JoinConfiguration":    kubeadmTypes + "v1beta3",
	"v1beta4/ClusterConfiguration": kubeadmTypes + "v1beta4", "v1beta4/InitConfiguration": kubeadmTypes + "v1beta4",
	"v1beta4/JoinConfiguration": kubeadmTypes + "v1beta4",
	"AdmissionConfiguration":    serverTypes + "v1", "AuthenticationConfiguration": serverTypes + "v1",
	"AuthorizationConfiguration": serverTypes + "v1", "EncryptionConfiguration": serverTypes + "v1",
	"TracingConfiguration": serverTypes + "v1", "EgressSelectorConfiguration": serverTypes + "v1beta1",
	"Policy": "k8s.io/apiserver/pkg/apis/audit/v1", "CredentialProviderConfig": "k8s.io/kubelet/config/v1",

	"KubeSchedulerConfiguration": schedulerTypes + "v1", "v1beta1/KubeSchedulerConfiguration": schedulerTypes + "v1beta1",
	"v1beta2/KubeSchedulerConfiguration": schedulerTypes + "v1beta2",

	"DefaultPreemptionArgs": schedulerTypes + "v1", "InterPodAffinityArgs": schedulerTypes + "v1",
	"NodeAffinityArgs": schedulerTypes + "v1", "NodeResourcesBalancedAllocationArgs": schedulerTypes + "v1",
	"NodeResourcesFitArgs": schedulerTypes + "v1", "PodTopologySpreadArgs": schedulerTypes + "v1",
	"VolumeBindingArgs": schedulerTypes + "v1",

	"PodSecurityConfiguration":      "k8s.io/pod-security-admission/admission/api/v1",
	"WebhookAdmission":              "k8s.io/apiserver/pkg/admission/plugin/webhook/config/apis/webhookadmission/v1",
	"WebhookAdmissionConfiguration": "k8s.io/apiserver/pkg/admission/plugin/webhook/config/apis/webhookadmission/v1.WebhookAdmission",
	"ResourceQuotaConfiguration":    "k8s.io/apiserver/pkg/admission/plugin/resourcequota/apis/resourcequota/v1.Configuration",
	"resourcequota/Configuration":   "k8s.io/apiserver/pkg/admission/plugin/resourcequota/apis/resourcequota/v1",
	"eventratelimit/Configuration":  pluginTypes + "eventratelimit/apis/eventratelimit/v1alpha1",
	"podtolerationrestriction/Configuration": pluginTypes +
		"podtolerationrestriction/apis/podtolerationrestriction/v1alpha1",
}

const (
	kubeadmTypes   = "k8s.io/kubernetes/cmd/kubeadm/app/apis/kubeadm/"
	pluginTypes    = "k8s.io/kubernetes/plugin/pkg/admission/"
	schedulerTypes = "k8s.io/kube-scheduler/config/"
	serverTypes    = "k8s.io/apiserver/pkg/apis/apiserver/"
)

// otherModules are those with types of documents that kubeadm is not built from. -update reads them in the folder of -sources.
var otherModules = []string{"k8s.io/kube-scheduler", "k8s.io/pod-security-admission"}

// TestFields holds fields.txt to Kubernetes' own types, in all releases that the tests' kubeadms are built from; -update makes
// it anew.
func TestFields(t *testing.T) {
	modules, err := filepath.Glob("../../test/tools/kubeadm-v*")
	if err != nil || len(modules) < 3 {
		t.Fatalf("there are %d modules of kubeadm (%v)", len(modules), err)
	}
	found := map[string]string{}
	for _, module := range modules {
		types := typeReader{fields: found, packages: map[string]*goPackage{}, folder: func(source string) string {
			name := strings.Join(strings.SplitN(source, "/", 4)[:min(2, strings.Count(source, "/")+1)], "/")
			inside := strings.TrimPrefix(source, name)
			if !slices.Contains(otherModules, name) {
				return filepath.Join(moduleFolder(t, module, name), inside)
			}
			minor := strings.Split(filepath.Base(module), ".")[1]
			found, _ := filepath.Glob(filepath.Join(*sources, filepath.Base(name)+"@v0."+minor+".*"))
			if len(found) == 0 {
				return "missing"
			}
			return filepath.Join(found[0], inside)
		}}
		for document, source := range documentTypes {
			folder, base := path.Split(source)
			version, name, named := strings.Cut(base, ".")
			if !named {
				name = document[strings.Index(document, "/")+1:]
			}
			types.named(document, folder+version, name)
		}
	}
	newest, err := Parse(strings.TrimPrefix(filepath.Base(modules[len(modules)-1]), "kubeadm-"))
	if err != nil || newest.Minor != fieldsMinor {
		t.Errorf("the newest release with types is %s (%v), and fieldsMinor is %d", newest, err, fieldsMinor)
	}
	for document, source := range documentTypes {
		name := strings.Join(strings.SplitN(source, "/", 3)[:2], "/")
		switch {
		case found[document] != "":
		case *update || !slices.Contains(otherModules, name):
			t.Errorf("there is no %s: -sources has to have %s", document, name)
		default: // what was read before stays
			for path, kind := range fields() {
				if strings.HasPrefix(path+".", document+".") && laterFields()[path] == 0 {
					found[path] = kind
				}
			}
		}
	}
	since := map[string]string{}
	for _, release := range laterTypes {
		known := maps.Clone(found)
		readLaterTypes(t, found, release)
		for path := range found {
			if known[path] == "" {
				since[path] = " " + strings.Split(release, ".")[1]
			}
		}
	}
	var lines strings.Builder
	for _, path := range slices.Sorted(maps.Keys(found)) {
		lines.WriteString(path + " " + found[path] + since[path] + "\n")
	}
	if *update && !t.Failed() {
		if err := os.WriteFile("fields.txt", []byte(lines.String()), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := cmp.Diff(lines.String(), fieldsText); diff != "" {
		t.Errorf("fields.txt is not as the types are, go test -tags consumers ./internal/kube -run TestFields -update makes it "+
			"anew (-types +file):\n%s", diff)
	}
}

// laterTypes are releases after those of the tests' kubeadms. Their types are published apart from Kubernetes itself, but for
// those of kubeadm.
var laterTypes = []string{"v0.36.2", "v0.37.3", "v0.38.0"}

// readLaterTypes adds the fields of such a release. It downloads the modules that are not there yet.
func readLaterTypes(t *testing.T, found map[string]string, release string) {
	t.Helper()
	folders := map[string]string{"k8s.io/kubernetes": "missing"}
	folder := func(source string) string {
		parts := strings.SplitN(source, "/", 3)
		if len(parts) < 2 || parts[0] != "k8s.io" {
			return "missing"
		}
		name := parts[0] + "/" + parts[1]
		if folders[name] == "" {
			download := exec.Command("go", "mod", "download", "-json", name+"@"+release)
			download.Dir = t.TempDir()
			download.Env = append(download.Environ(), "GOFLAGS=", "GOWORK=off")
			out, err := download.Output()
			var module struct{ Dir string }
			if err = errors.Join(err, json.Unmarshal(out, &module)); err != nil {
				t.Fatalf("%s@%s: %v %s", name, release, err, out)
			}
			folders[name] = module.Dir
		}
		return filepath.Join(folders[name], strings.TrimPrefix(source, name))
	}
	types := typeReader{fields: found, packages: map[string]*goPackage{}, folder: folder}
	for document, source := range documentTypes {
		folder, base := path.Split(source)
		version, name, named := strings.Cut(base, ".")
		if !named {
			name = document[strings.Index(document, "/")+1:]
		}
		types.named(document, folder+version, name)
	}
}

// typeReader writes down which fields Go types have in JSON, and of which kind.
type typeReader struct {
	fields   map[string]string
	packages map[string]*goPackage
	folder   func(source string) string
}

// goPackage is what is declared in a package: types by name with their file, and which of them read JSON by themselves.
type goPackage struct {
	types map[string]ast.Expr
	files map[string]*ast.File
	reads map[string]bool
}

// set notes the kind of a field. One that changed its kind may hold anything.
func (r typeReader) set(path, kind string) {
	if before, met := r.fields[path]; met && before != kind {
		kind = "any"
	}
	r.fields[path] = kind
}

// named notes a type by its package and name.
func (r typeReader) named(path, source, name string) {
	if source == "k8s.io/apimachinery/pkg/apis/meta/v1" && name == "Duration" {
		r.set(path, "duration")
		return
	}
	p := r.load(source)
	switch declared := p.types[name]; {
	case declared == nil && (len(p.types) == 0 || !strings.Contains(path, ".")): // this release has no such package or document
	case declared == nil || name == "ObjectMeta" || p.reads[name] || r.embedsReader(source, p.files[name], declared):
		r.set(path, "any")
	default:
		r.expression(path, source, p.files[name], declared)
	}
}

// embedsReader reports whether a type has the way to read JSON of one that it embeds, as resource.QuantityValue has.
func (r typeReader) embedsReader(source string, file *ast.File, declared ast.Expr) bool {
	embedding, _ := declared.(*ast.StructType)
	return embedding != nil && slices.ContainsFunc(embedding.Fields.List, func(field *ast.Field) bool {
		if len(field.Names) > 0 {
			return false
		}
		switch e := field.Type.(type) {
		case *ast.Ident:
			return r.load(source).reads[e.Name]
		case *ast.SelectorExpr:
			return r.load(imported(file, e.X.(*ast.Ident).Name)).reads[e.Sel.Name]
		}
		return false
	})
}

var basicKinds = map[string]string{"string": "text", "bool": "boolean", "int": "integer", "int32": "integer", "int64": "integer",
	"uint16": "integer", "uint32": "integer", "float32": "number", "float64": "number"}

// expression notes a type as it is written in a file of a package.
func (r typeReader) expression(path, source string, file *ast.File, e ast.Expr) {
	switch e := e.(type) {
	case *ast.StarExpr:
		r.expression(path, source, file, e.X)
	case *ast.Ident:
		if kind := basicKinds[e.Name]; kind != "" {
			r.set(path, kind)
			return
		}
		r.named(path, source, e.Name)
	case *ast.SelectorExpr:
		r.named(path, imported(file, e.X.(*ast.Ident).Name), e.Sel.Name)
	case *ast.ArrayType:
		if item, ok := e.Elt.(*ast.Ident); ok && item.Name == "byte" {
			r.set(path, "text")
			return
		}
		r.set(path, "list")
		r.expression(path+"[]", source, file, e.Elt)
	case *ast.MapType:
		r.set(path, "map")
		r.expression(path+".*", source, file, e.Value)
	case *ast.StructType:
		r.set(path, "mapping")
		for _, field := range e.Fields.List {
			r.field(path, source, file, field)
		}
	default:
		r.set(path, "any")
	}
}

func (r typeReader) field(path, source string, file *ast.File, field *ast.Field) {
	tag := ""
	if field.Tag != nil {
		tag, _ = strconv.Unquote(field.Tag.Value)
	}
	name, options, _ := strings.Cut(reflect.StructTag(tag).Get("json"), ",")
	switch {
	case name == "-":
	case name != "":
		r.expression(path+"."+name, source, file, field.Type)
	case strings.Contains(options, "inline"), len(field.Names) == 0:
		r.expression(path, source, file, field.Type)
	}
}

// imported is the package that a file has under a name.
func imported(file *ast.File, name string) string {
	for _, i := range file.Imports {
		source, _ := strconv.Unquote(i.Path.Value)
		if (i.Name != nil && i.Name.Name == name) || (i.Name == nil && strings.HasSuffix(source, "/"+name)) {
			return source
		}
	}
	return name
}

// load reads the declarations of a package; a package that a release does not have is empty.
func (r typeReader) load(source string) *goPackage {
	if p := r.packages[source]; p != nil {
		return p
	}
	p := &goPackage{map[string]ast.Expr{}, map[string]*ast.File{}, map[string]bool{}}
	r.packages[source] = p
	names, _ := filepath.Glob(filepath.Join(r.folder(source), "*.go"))
	for _, name := range names {
		if strings.Contains(filepath.Base(name), "generated") || strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			continue
		}
		for _, d := range file.Decls {
			p.declare(file, d)
		}
	}
	return p
}

func (p *goPackage) declare(file *ast.File, d ast.Decl) {
	switch d := d.(type) {
	case *ast.GenDecl:
		for _, s := range d.Specs {
			if s, ok := s.(*ast.TypeSpec); ok {
				p.types[s.Name.Name], p.files[s.Name.Name] = s.Type, file
			}
		}
	case *ast.FuncDecl:
		if d.Recv == nil || d.Name.Name != "UnmarshalJSON" {
			return
		}
		receiver := d.Recv.List[0].Type
		if pointer, ok := receiver.(*ast.StarExpr); ok {
			receiver = pointer.X
		}
		if name, ok := receiver.(*ast.Ident); ok {
			p.reads[name.Name] = true
		}
	}
}
