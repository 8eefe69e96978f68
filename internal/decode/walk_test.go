package decode

import (
	"reflect"
	"strings"
	"testing"
)

// visited returns the keys of what a walk visits.
func visited(walk func(func(Part) bool), enter func(Part) bool) string {
	var found []string
	walk(func(p Part) bool {
		found = append(found, strings.Join(p.Keys, "."))
		return enter(p)
	})
	return strings.TrimSpace(strings.Join(found, " "))
}

func everything(Part) bool { return true }

// TestWalk: everything that is set is visited once, in the order of the type. Nothing is visited below a part that
// the visitor does not enter.
func TestWalk(t *testing.T) {
	s := scopeOf(t, "{labels: {a: x}, files: [{path: /a}, {text: b}], name: a, sized: {size: 1, labels: {b: z}}}")
	walk := func(visit func(Part) bool) { Walk(&s, visit) }
	const want = "name files files.[] files.[].path files.[] files.[].text labels labels.a labels.a sized sized.labels " +
		"sized.labels.b sized.labels.b sized.size"
	if got := visited(walk, everything); got != want {
		t.Errorf("visited\n%s, want\n%s", got, want)
	}
	const flat = "name files labels sized"
	if got := visited(walk, func(p Part) bool { return len(p.Keys) == 0 }); got != flat {
		t.Errorf("visited %s, want %s", got, flat)
	}
}

// TestWalkChanges: a part is the value itself, not a copy, with its place and the tags of its field.
func TestWalkChanges(t *testing.T) {
	s := scopeOf(t, "{files: [{path: /a}]}")
	Walk(&s, func(p Part) bool {
		if path, ok := p.Value.(*Value[string]); ok {
			path.V = p.At.Path + " " + p.Tag.Get("example")
		}
		return true
	})
	if got := s.Files.Items[0].Path.V; got != "files[0].path /a" {
		t.Errorf("the path became %q", got)
	}
}

// TestWalkType: every field of a type is visited, as if each list and map had one item.
func TestWalkType(t *testing.T) {
	got := visited(WalkType[scope], everything)
	for _, want := range []string{"name", "files.[].path", "labels.NAME", "links.NAME.mtu", "patch.NAME", "sized.labels.NAME",
		"sized.size"} {
		if !strings.Contains(" "+got+" ", " "+want+" ") {
			t.Errorf("%s is not visited: %s", want, got)
		}
	}
	WalkType[scope](func(p Part) bool {
		if p.At != (At{}) || (!p.IsBlock() && len(p.Keys) == 0) {
			t.Errorf("%v of %s: a type has no places", p, reflect.TypeOf(p.Value))
		}
		return true
	})
}
