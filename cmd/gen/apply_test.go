package main

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"
)

// setStdin replaces the standard input, so the test cannot be parallel.
func setStdin(t *testing.T, text string) {
	t.Helper()
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	stdin := os.Stdin
	os.Stdin = reader
	t.Cleanup(func() {
		os.Stdin = stdin
		reader.Close()
	})
	_, err = writer.WriteString(text)
	if err := errors.Join(err, writer.Close()); err != nil {
		t.Fatal(err)
	}
}

func TestApplyGoesOnOnlyAfterYes(t *testing.T) {
	for answer, goesOn := range map[string]bool{"y\n": true, " YES\r\n": true,
		"": false, "\n": false, "n\n": false, "no\ny\n": false, "yes, but\n": false} {
		setStdin(t, answer)
		var shown strings.Builder
		err := newOptions(io.Discard, &shown).askToGoOn(t.Context())
		if (err == nil) != goesOn || shown.String() != "Continue? [y/N] " {
			t.Errorf("%q to %q: %v", answer, shown.String(), err)
		}
	}
}
