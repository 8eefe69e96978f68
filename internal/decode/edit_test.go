package decode

import "testing"

// An empty result stands for a refusal.
func TestSetBelow(t *testing.T) {
	for text, want := range map[string]string{
		"a:\n  c: 1 # one\n\n# end\nd: 2":      "a:\n  c: 1 # one\n  \"b\":\n    \"k:2\": \"12\"\n\n# end\nd: 2",
		"\ufeffa:\r\n    b:\r\n        c: 1":   "\ufeffa:\r\n    b:\r\n        c: 1\r\n        \"k:2\": \"12\"",
		"a:\n  c:\n  - |\n    # text\n":        "a:\n  c:\n  - |\n    # text\n  \"b\":\n    \"k:2\": \"12\"\n",
		"a: {ä: 1, b: {}}\n":                   "a: {ä: 1, b: {\"k:2\": \"12\"}}\n",
		`{"a": {"c": 1}}`:                      `{"a": {"b": {"k:2": "12"}, "c": 1}}`,
		"a:\n  b:\n    'k:1': old # why\n":     "a:\n  b:\n    \"k:2\": \"12\" # why\n",
		"a:\n  b: # none yet\n  c: 1\n":        "a:\n  b: # none yet\n    \"k:2\": \"12\"\n  c: 1\n",
		"a:\n  b: null\n":                      "",
		"a:\n  c: |+\n    text\n\n":            "",
		"a: {b: {'k:2': written meanwhile}}\n": "",
	} {
		if got, err := SetNestedString([]byte(text), []string{"a", "b", "k:2"}, "12", []string{"k:1"}); string(got) != want {
			t.Errorf("%q becomes %q (%v), want %q", text, got, err, want)
		}
	}
}

func TestSetNextTo(t *testing.T) {
	for text, want := range map[string]string{
		"a: [u, u]":                       "a: [{url: u, sum: s}, u]",
		"a: [{file: 'u', b: 1}]":          "a: [{url: 'u', sum: s, b: 1}]",
		"a:\n- url: u # why\n  b: 1\n":    "a:\n- url: u # why\n  sum: s\n  b: 1\n",
		"a:\n- url: >-\n    u\n":          "a:\n- url: >-\n    u\n  sum: s\n",
		"a: [{url: changed meanwhile}]\n": "",
	} {
		if got, err := AddSiblingEntry([]byte(text), "a[0]", [2]string{"url", "u"}, [2]string{"sum", "s"}); string(got) != want {
			t.Errorf("%q becomes %q (%v), want %q", text, got, err, want)
		}
	}
}
