// Package clusters_test has clusters that people run, written as specs: gen takes each of them, and says no more about them
// than problems.txt holds.
package clusters_test

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"muster/internal/base/problem"
	"muster/internal/generate"
)

var update = flag.Bool("update", false, "rewrite problems.txt and by-hand.txt")

func TestClusters(t *testing.T) {
	specs, err := filepath.Glob("*.yaml")
	if err != nil || len(specs) < 9 {
		t.Fatalf("%d specs: %v", len(specs), err)
	}
	var said strings.Builder
	for _, name := range specs {
		problems := problem.List{File: name}
		if _, err := generate.FromFile(name, generate.ForTests(), &problems); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		for _, p := range problems.Sorted() {
			if p.Severity == problem.Error {
				t.Error(p)
			}
			said.WriteString(p.String() + "\n")
		}
	}
	compare(t, "problems.txt", said.String())
}

// compare wants a file to have a text.
func compare(t *testing.T, file, text string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), text); diff != "" {
		t.Errorf("%s differs (-want +got):\n%s", file, diff)
	}
}
