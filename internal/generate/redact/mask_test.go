package redact

import "testing"

func TestMask(t *testing.T) {
	for _, c := range []struct{ name, text, public, want string }{
		{"public", "a\r\n\nb", "b\na\n", "a\r\n\nb"},
		{"value", "A=1\nRUN=(ls 'enrol x')\n", "A=1\nRUN=(ls REDACTED)\n", "A=1\nRUN=(ls REDACTED)\n"},
		{"derived value", "dport { 6081, 51871 } accept\n", "dport { 8472 } accept\n", "dport { REDACTED } accept\n"},
		{"part of a word", "key: REDhot-BED\n", "key: REDACTED\n", "key: REDACTED\n"},
		{"start of a public word", "key: pub\n", "key: public\n", "key: REDACTED\n"},
		{"whole file", "one\n\ntwo\nthree\n", "REDACTED\n", "REDACTED\n"},
		{"no public version", "one", "", "REDACTED"},
	} {
		mask := NewMask(c.text, c.public)
		if got := mask.ApplyToText(c.text); got != c.want || mask.HasPrivateLines() != (c.want != c.text) {
			t.Errorf("%s: got %q, want %q; Hides is %t", c.name, got, c.want, mask.HasPrivateLines())
		}
	}
}

func TestWordsInMessages(t *testing.T) {
	words := NewPrivateWords("gpgCheck: the Only-For-Tests-1 file on node-1\n", "name: node-1")
	for message, want := range map[string]string{
		"the file of node-1 needs gpgCheck":      "the file of node-1 needs gpgCheck",
		`"a\nfile" is not "true"`:                `"REDACTED" is not "true"`,
		"Only-For-T… is long; only-for-tests-1.": "REDACTED is long; REDACTED",
	} {
		if got := words.Hide(message); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
