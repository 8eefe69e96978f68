package fake

import (
	"regexp"
	"strings"
	"testing"
)

func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Says demands that each pattern matches, and that those with a ! in front do not.
func Says(t testing.TB, text string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		plain, negated := strings.CutPrefix(pattern, "!")
		if regexp.MustCompile(plain).MatchString(text) == negated {
			t.Errorf("want %q in:\n%s", pattern, text)
		}
	}
}
