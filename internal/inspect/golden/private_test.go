package golden

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/generate"
	"muster/internal/spec"
	"muster/profiles"
)

// fieldOf names a field by its tag, which is the same in each scope. It returns "" for a part that has no text of the user's.
func fieldOf(p decode.Part) string {
	switch p.Value.(type) {
	case *string:
		if p.Tag.Get("words") == "" && p.Tag.Get("yaml") != "digests" {
			return "the keys of " + string(p.Tag)
		}
	case *spec.Free, *spec.Value[decode.Secret]:
		return string(p.Tag)
	}
	value, _ := p.Scalar()
	chosen := p.Tag.Get("enum") != "" || slices.Contains([]string{"version", "mode", "ttl"}, p.Tag.Get("yaml"))
	if _, isText := value.(string); isText && !chosen {
		return string(p.Tag)
	}
	return ""
}

// textsOf returns the texts that are written at a part.
func textsOf(p decode.Part) []string {
	switch v := p.Value.(type) {
	case *string:
		return []string{*v}
	case *spec.Value[decode.Secret]:
		return []string{v.V.Reveal()}
	case *spec.Free:
		return textsIn(v.V)
	}
	value, _ := p.Scalar()
	return []string{value.(string)}
}

func textsIn(value any) (texts []string) {
	switch v := value.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			texts = append(append(texts, textsIn(v[key])...), key)
		}
	case []any:
		for _, item := range v {
			texts = append(texts, textsIn(item)...)
		}
	case string, int64:
		texts = append(texts, fmt.Sprint(v))
	}
	return texts
}

// variants returns a text with the next letter or digit in one of its places.
func variants(text string) (all []string) {
	for _, i := range []int{len(text) - 1, len(text) / 2, len(text) / 3, len(text) * 2 / 3, 2, 0} {
		if i >= 0 && i < len(text) && strings.Contains("012345678abcdeghijklmnopqrstuvwxyABCDE", text[i:i+1]) {
			all = append(all, text[:i]+string(text[i]+1)+text[i+1:])
		}
	}
	return all
}

// privatePart is a spec of which one part is private.
type privatePart struct {
	file, text string
	part       decode.Part
}

// render replaces the first old from the part on with another text. A file keeps its contents under the changed name.
func (s privatePart) render(t *testing.T, old, with string) (files Files, r *generate.Result, problems *problem.List) {
	t.Helper()
	problems = &problem.List{}
	lines := strings.SplitAfter(s.text, "\n")
	start := len(strings.Join(lines[:s.part.At.Line-1], "")) + s.part.At.Column - 1
	text := s.text[:start] + strings.Replace(s.text[start:], old, with, 1)
	options := usual()
	_, isFree := s.part.Value.(*spec.Free)
	options.Private = func(p decode.Part) bool {
		if isFree {
			return p.Value == nil && strings.HasPrefix(p.At.Path, s.part.At.Path)
		}
		return p.At.Line == s.part.At.Line && p.At.Column == s.part.At.Column
	}
	read := func(name string, limit int64) ([]byte, error) {
		if name == spec.Beside(s.file, with) {
			name = spec.Beside(s.file, old)
		}
		return decode.ReadFile(name, limit)
	}
	r, err := generate.From(generate.Source{Name: s.file, Text: []byte(text), ReadFile: read}, options, problems)
	if err == nil && !problems.Failed() {
		files, err = FromResult(r)
	}
	if err != nil {
		t.Fatalf("%s, %s: %v", s.file, s.part.At.Path, err)
	}
	return files, r, problems
}

// check reports whether the part is refused, or has another valid value to compare with.
func (s privatePart) check(t *testing.T) (checked bool) {
	t.Helper()
	want, result, problems := s.render(t, "", "")
	if problems.Failed() {
		t.Errorf("%s: the placeholder of %s does not work: %v", s.file, s.part.At.Path, problems.Sorted())
		return true
	}
	if len(result.Unredacted) > 0 {
		return true
	}
	texts := textsOf(s.part)
	for _, text := range texts[:min(len(texts), 4)] {
		line, _, _ := strings.Cut(text, "\n")
		line = line[:strings.IndexAny(line+`"`, `"'\`)] // these are written otherwise in YAML
		for _, other := range variants(line) {
			got, changed, problems := s.render(t, line, other)
			if problems.Failed() || changed.SpecFileSHA256 == result.SpecFileSHA256 {
				continue
			}
			if lines := changedLines(want, got); len(lines) > 0 {
				t.Errorf("%s: golden files depend on %q of the private %s:\n%s", s.file, line, s.part.At.Path, strings.Join(lines, ""))
			}
			checked = true
			break
		}
	}
	return checked
}

// TestNoPrivateTextReachesGoldenFiles changes each field's text, and expects the same bytes. A search for the text would miss it
// where it is quoted, indented, encoded or hashed.
func TestNoPrivateTextReachesGoldenFiles(t *testing.T) {
	open := map[string]string{}
	decode.WalkType[spec.Cluster](func(p decode.Part) bool {
		if field := fieldOf(p); field != "" && open[field] == "" {
			open[field] = strings.Join(p.Keys, ".")
		}
		return true
	})
	forEachSpec(t, func(t *testing.T, file string, text []byte) {
		var c spec.Cluster
		decode.Into(&c, text, &problem.List{})
		decode.Walk(&c, func(p decode.Part) bool {
			isBuiltin := p.Tag.Get("yaml") == "profile" && !profiles.IsPath(textsOf(p)[0])
			if field := fieldOf(p); open[field] != "" && !isBuiltin && (privatePart{file, string(text), p}).check(t) {
				delete(open, field)
			}
			return true
		})
	})
	for _, path := range slices.Sorted(maps.Values(open)) {
		t.Errorf("no spec has %s with a text that can be changed: set it in testdata/private.yaml", path)
	}
}

func TestPlaceholdersWorkTogether(t *testing.T) {
	forEachSpec(t, func(t *testing.T, file string, text []byte) {
		options := usual()
		options.Private = func(decode.Part) bool { return true }
		var problems problem.List
		r, err := generate.From(generate.Source{Name: file, Text: text, ReadFile: decode.ReadFile}, options, &problems)
		if err != nil || problems.Failed() {
			t.Fatal(err, slices.DeleteFunc(problems.Sorted(), func(p problem.Problem) bool { return p.Severity != problem.Error }))
		}
		if _, err := FromResult(r); err != nil {
			t.Error(err)
		}
	})
}

// forEachSpec runs a test for specs that together have every field.
func forEachSpec(t *testing.T, test func(t *testing.T, file string, text []byte)) {
	hostile, _ := filepath.Glob("../../generate/testdata/hostile/*.yaml")
	cases, _ := filepath.Glob("../../../test/golden/*/cluster.yaml")
	for _, file := range slices.Concat([]string{"testdata/private.yaml"}, hostile, cases) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		t.Run(filepath.Base(filepath.Dir(file))+"-"+filepath.Base(file), func(t *testing.T) { test(t, file, text) })
	}
}
