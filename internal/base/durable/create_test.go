package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

// Both ways to make a file give it a name only if the name is free. Linux takes the second on file systems without
// O_TMPFILE.
func TestLinkReplacesNothing(t *testing.T) {
	for name, open := range map[string]func(string) (*os.File, func(string) error, error){"usual": createTemp, "named": createNamedTemp} {
		path := filepath.Join(t.TempDir(), "file")
		for _, try := range []struct {
			text string
			want error
		}{{"first", nil}, {"second", fs.ErrExist}} {
			file, link, err := open(hiddenTempPath(path))
			if err != nil {
				t.Fatal(err)
			}
			_, err = file.WriteString(try.text)
			if err := errors.Join(err, link(path), file.Close()); !errors.Is(err, try.want) {
				t.Errorf("%s, %s: %v, want %v", name, try.text, err, try.want)
			}
		}
		if text, err := os.ReadFile(path); string(text) != "first" {
			t.Errorf("%s: the file has %q, %v", name, text, err)
		}
	}
}
