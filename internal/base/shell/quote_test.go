package shell

import "testing"

func TestWord(t *testing.T) {
	for text, want := range map[string]string{
		"aZ09_@%+=:,./-": "aZ09_@%+=:,./-", "": "''", "a b": "'a b'", "a\n": "'a\n'", "~a": "'~a'", "ä": "'ä'", "a'b": `'a'\''b'`,
	} {
		if got := QuoteIfNeeded(text); got != want {
			t.Errorf("%q is written as %s, want %s", text, got, want)
		}
	}
}
