package node

import "fmt"

// Snippet is what people have written in the boot config's own format. cloud-init gets one, in which all of theirs are
// merged. Ignition gets a config of its own for each, and merges them itself.
type Snippet struct {
	Contents []byte
	// Lines has the origin of each line of cloud-config, where it has one.
	Lines map[int]Origin
}

// Origin is a line of a file next to the spec. Without a Source it is a line of the spec.
type Origin struct {
	Source       string
	Path         string
	Line, Column int
}

// SnippetPart is the name of a snippet among the parts of a boot config that was taken apart.
const SnippetPart = "snippet"

// Format prints a snippet without its contents, which may be secret.
func (s Snippet) Format(f fmt.State, _ rune) {
	_, _ = fmt.Fprintf(f, "snippet, %d bytes", len(s.Contents))
}

// MarshalJSON fails.
func (Snippet) MarshalJSON() ([]byte, error) { return nil, errEncoded }
