package generate

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
	"gopkg.in/yaml.v3"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/outdir"
	"muster/profiles"
	"muster/test/support/consumer"
	"muster/test/support/sample"
)

// checked is what gen check -profile says of a text, a line each.
func checked(t *testing.T, text string) []string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "mine.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var problems problem.List
	if _, err := CheckProfile(file, nil, &problems); err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, p := range problems.Sorted() {
		lines = append(lines, strings.TrimPrefix(p.String(), filepath.Dir(file)+"/"))
	}
	return lines
}

// TestRulesOfProfiles: each mistake is reported once, at its line, with an advice. testdata/profiles.txtar has a
// profile for each case, with the problems as comments at its end.
func TestRulesOfProfiles(t *testing.T) {
	cases, err := txtar.ParseFile("testdata/profiles.txtar")
	if err != nil || len(cases.Files) < 20 {
		t.Fatalf("%d cases: %v", len(cases.Files), err)
	}
	for _, c := range cases.Files {
		var got string
		for _, line := range checked(t, string(c.Data)) {
			got += "#" + strings.TrimPrefix(line, "mine.yaml:") + "\n"
		}
		if _, want, _ := strings.Cut("\n"+string(c.Data), "\n#"); got != "#"+want && got+want != "" {
			t.Errorf("%s: got\n%s", c.Name, got)
		}
	}
}

// examples are the profiles that docs/reference/generated/profile.md links to.
func examples(t *testing.T) []string {
	t.Helper()
	files, err := filepath.Glob("../../examples/profiles/*.yaml")
	if err != nil || len(files) < 3 {
		t.Fatalf("%d examples: %v", len(files), err)
	}
	return files
}

// TestExampleProfiles: gen reports no problem, and can make machines with them.
func TestExampleProfiles(t *testing.T) {
	for _, file := range examples(t) {
		var problems problem.List
		if _, err := CheckProfile(file, nil, &problems); err != nil || len(problems.Sorted()) > 0 {
			t.Errorf("%s: %v %v", file, err, problems.Sorted())
		}
		path, err := filepath.Abs(file)
		if err != nil {
			t.Fatal(err)
		}
		result, found := run(t, strings.NewReplacer("debian12-containerd", path, "platform: ec2", "platform: none").Replace(small))
		found = slices.DeleteFunc(found, func(p problem.Problem) bool { return p.Severity == problem.Notice })
		if len(found) > 0 || !slices.ContainsFunc(result.Tree, func(f outdir.File) bool { return f.Path == "nodes/cp1/user-data" }) {
			t.Errorf("%s: %v, %d files", file, found, len(result.Tree))
		}
	}
}

var (
	// shapeErrors are errors that an editor has to show too.
	shapeErrors = regexp.MustCompile(`unknown key|: is missing;|is expected here|is not known here|there is no value here`)
	partOfItem  = regexp.MustCompile(`^(debian12-docker|el10-containerd) .*(units|repositories|files)\[0\]\.[A-Za-z]+ missing$`)
)

// TestSchemaOfProfiles compares the JSON Schema with gen check, for profiles with one wrong or missing value. The
// schema refuses nothing that gen accepts, and everything of a wrong shape.
func TestSchemaOfProfiles(t *testing.T) {
	documents := map[string][]byte{}
	for _, file := range examples(t) {
		documents[file] = mustRead(t, file)
	}
	for _, name := range profiles.Names(profiles.Builtin) {
		documents[name] = mustRead(t, "../../profiles/"+name+".yaml")
	}
	tried := maps.Clone(documents)
	good := len(documents)
	for _, name := range []string{"debian12-containerd", "debian12-docker", "el10-containerd", "flatcar-containerd"} {
		breakEach(t, name, documents[name], documents)
	}
	for name := range documents { // of an extending profile these may be items that take one away
		if partOfItem.MatchString(name) {
			delete(documents, name)
		}
	}
	if len(documents) < 500 {
		t.Fatalf("only %d profiles", len(documents))
	}
	for _, name := range sample.OneIn(7, slices.Sorted(maps.Keys(documents))) {
		tried[name] = documents[name]
	}
	refused := 0
	for name, complaints := range consumer.JSONSchema(t, profiles.JSONSchema, tried) {
		var errs []string
		for _, line := range checked(t, string(documents[name])) {
			if !strings.Contains(line, ": warning: ") {
				errs = append(errs, line)
			}
		}
		if len(complaints) > 0 {
			refused++
		}
		wrongShape := shapeErrors.MatchString(strings.ReplaceAll(strings.Join(errs, "\n"), " butane: is missing", ""))
		if (len(complaints) > 0 && len(errs) == 0) || (len(complaints) == 0 && wrongShape) {
			t.Errorf("%s: the schema says %q, gen %q", name, complaints, errs)
		}
	}
	if refused < (len(tried)-good)/2 || refused > len(tried)-good {
		t.Errorf("the schema refuses %d of %d", refused, len(tried))
	}
}

func mustRead(t *testing.T, file string) []byte {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

var place = regexp.MustCompile(`\[[0-9]+\]|v1\.[0-9]+\.[0-9]+|amd64|arm64`)

// breakEach adds copies of a profile to documents, in each of which one value is of another type, or missing.
func breakEach(t *testing.T, name string, text []byte, documents map[string][]byte) {
	t.Helper()
	var tree any
	if err := yaml.Unmarshal(text, &tree); err != nil {
		t.Fatal(err)
	}
	add := func(what string) {
		broken, err := yaml.Marshal(tree)
		if err != nil {
			t.Fatal(err)
		}
		documents[name+" "+what] = broken
	}
	done := map[string]bool{}
	var visit func(path string, value any)
	visit = func(path string, value any) {
		switch v := value.(type) {
		case []any:
			for i, item := range v {
				visit(fmt.Sprintf("%s[%d]", path, i), item)
			}
		case map[string]any:
			for key, was := range v {
				below := path + "." + key
				if alike := place.ReplaceAllString(below, ""); done[alike] || below == ".extends" {
					continue
				} else {
					done[alike] = true
				}
				for kind, wrong := range map[string]any{"number": 7.5, "boolean": true, "text": "x", "list": []any{7},
					"mapping": map[string]any{"nonsense": 7}} {
					v[key] = wrong
					add(below + " " + kind)
				}
				delete(v, key)
				add(below + " missing")
				v[key] = was
				visit(below, was)
			}
		}
	}
	visit("", tree)
}

// FuzzCheckProfile looks for a panic of a rule that runs although other rules found mistakes, and for a problem without a place.
func FuzzCheckProfile(f *testing.F) {
	for _, name := range profiles.Names(profiles.Builtin) {
		data, err := profiles.Builtin.ReadFile(name + ".yaml")
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	cases, err := txtar.ParseFile("testdata/profiles.txtar")
	if err != nil {
		f.Fatal(err)
	}
	for _, c := range cases.Files {
		f.Add(c.Data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var problems problem.List
		readProfile(decode.ReadFile, data, "mine.yaml", &problems, (*profiles.Profile).CheckAll)
		for _, found := range problems.Sorted() {
			if found.File == "" || found.Line < 1 || found.Column < 1 || found.Message == "" {
				t.Errorf("a problem without a place: %+v", found)
			}
		}
	})
}
