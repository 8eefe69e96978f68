// Package accepted_test has settings of other programs that work on machines: gen takes each of them without a warning. The first
// lines of a file say why its settings work. A line "# gen: ..." has a message that is right.
package accepted_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"muster/internal/base/problem"
	"muster/internal/generate"
)

// message finds what gen may say about a file.
var message = regexp.MustCompile(`(?m)^# gen: (.*)$`)

func TestAccepted(t *testing.T) {
	specs, err := filepath.Glob("*.yaml")
	if err != nil || len(specs) < 30 {
		t.Fatalf("%d specs: %v", len(specs), err)
	}
	for _, name := range specs {
		t.Run(strings.TrimSuffix(name, ".yaml"), func(t *testing.T) {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			var want, got []string
			for _, right := range message.FindAllStringSubmatch(string(text), -1) {
				want = append(want, right[1])
			}
			problems := problem.List{File: name}
			if _, err := generate.FromFile(name, generate.ForTests(), &problems); err != nil {
				t.Fatal(err)
			}
			for _, p := range problems.Sorted() {
				got = append(got, strings.TrimPrefix(p.Severity.String()+": "+p.Text(), "error: "))
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("the messages differ (-want +got):\n%s", diff)
			}
		})
	}
}
