package main

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"
)

func TestApplyGoesOnOnlyAfterYes(t *testing.T) {
	t.Parallel()
	for answer, goesOn := range map[string]bool{"y\n": true, " YES\r\n": true,
		"": false, "\n": false, "n\n": false, "no\ny\n": false, "yes, but\n": false} {
		var shown strings.Builder
		p := printingTo(io.Discard, &shown)
		p.stdin = pipeWith(t, answer)
		err := (&applyFlags{services: newServices(p)}).confirmPlan(t.Context())
		if (err == nil) != goesOn || shown.String() != "Continue? [y/N] " {
			t.Errorf("%q to %q: %v", answer, shown.String(), err)
		}
	}
}

func pipeWith(t *testing.T, text string) *os.File {
	t.Helper()
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { reader.Close() })
	_, err = writer.WriteString(text)
	if err := errors.Join(err, writer.Close()); err != nil {
		t.Fatal(err)
	}
	return reader
}
