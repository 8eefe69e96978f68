package released_test

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"strings"
	"testing"

	"muster/templates"
)

// grown has scripts that are each 1 KB longer, except those that fetch the others.
type grown struct{ fs.ReadFileFS }

func (g grown) ReadFile(name string) ([]byte, error) {
	text, err := g.ReadFileFS.ReadFile(name)
	if err != nil || strings.HasPrefix(name, "scripts/fetch-") {
		return text, err
	}
	for i := range 16 {
		text = fmt.Appendf(text, ": %x\n", sha256.Sum256(fmt.Append(nil, name, i)))
	}
	return text, nil
}

func TestLargestSpecsStayAcceptedWhenScriptsGrow(t *testing.T) {
	before, err := templates.Script(templates.Steps)
	must(t, err)
	embedded := templates.FS
	t.Cleanup(func() { templates.FS = embedded })
	templates.FS = grown{embedded}
	after, err := templates.Script(templates.Steps)
	must(t, err)
	if len(after) < len(before)+50<<10 {
		t.Fatalf("the script has grown only from %d to %d bytes", len(before), len(after))
	}
	// A machine that fetches the bundle has the offsets of its scripts, which get more digits.
	const longerOffsets = 32
	acceptsLargest(t, longerOffsets)
}
