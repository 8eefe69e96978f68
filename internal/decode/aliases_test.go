package decode

import (
	"fmt"
	"strings"
	"testing"

	"muster/internal/base/problem"
)

func TestAliasesAreBoundedInEveryInput(t *testing.T) {
	const object = "apiVersion: v1\nkind: ConfigMap\n"
	wide := func(aliases int) string {
		return "a: &a " + strings.Repeat("x", 100_000) + "\nb: [" + strings.Repeat("*a, ", aliases) + "]\n"
	}
	chain := func(links int, value string) string {
		text := "a0: &a0 {k: v}\n"
		for i := range links {
			text += fmt.Sprintf("a%d: &a%[1]d %s\n", i+1, strings.ReplaceAll(value, "PREVIOUS", fmt.Sprint("*a", i)))
		}
		return text
	}
	for name, c := range map[string]struct {
		text      string
		isRefused bool
	}{
		"a few copies":       {wide(10), false},
		"too much text":      {wide(3000), true},
		"100 levels":         {chain(98, "{k: PREVIOUS}"), false},
		"101 levels":         {chain(99, "{k: PREVIOUS}"), true},
		"too many values":    {chain(40, "[PREVIOUS, PREVIOUS]"), true},
		"a recursive alias":  {"a: &a [*a]\n", true},
		"a recursive merge":  {"a: &a {<<: *a}\n", true},
		"an ordinary merge":  {"a: &a {b: 1}\nc: {<<: *a}\n", false},
		"too many documents": {strings.Repeat(wide(100)+"---\n"+object, 2), true},
	} {
		text := []byte(object + c.text)
		_, valuesMistake := ParseHelmValues(text)
		_, manifestMistake, _ := ManifestMistake(text)
		_, whole := WholeObjects(text)
		for input, isRefused := range map[string]bool{
			"snippet":  ParseExternal(text, Advice{}, &problem.List{}) == nil,
			"values":   valuesMistake != nil,
			"manifest": manifestMistake != "",
			"objects":  !whole,
		} {
			if isRefused != c.isRefused {
				t.Errorf("%s in %s: refused is %t", name, input, isRefused)
			}
		}
	}
}

func TestCommentIsNoINIFile(t *testing.T) {
	for _, comment := range []string{"# make cluster env=prod\n", "# see [section]\n"} {
		var problems problem.List
		if ParseExternal([]byte(comment+"a: b\n"), Advice{}, &problems) == nil {
			t.Error(problems.Sorted())
		}
		ParseExternal([]byte(comment+"a: [b\n"), Advice{}, &problems)
		if p := problems.Sorted()[0]; strings.Contains(p.Message, "INI") {
			t.Error(p)
		}
	}
}
