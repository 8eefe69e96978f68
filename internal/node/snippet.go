package node

import "fmt"

// Snippet is user-supplied configuration in the boot config's native format. For cloud-init, all of the user's
// snippets are merged into one. For Ignition, each snippet stays a separate config, and Ignition merges them.
type Snippet struct {
	Contents []byte
	// Lines maps line numbers of the cloud-config to their source, for the lines whose source is known.
	Lines map[int]Origin
}

// Origin is a position in a file next to the spec. If Source is empty, the position is in the spec itself.
type Origin struct {
	Source       string
	Path         string
	Line, Column int
}

// SnippetPart is the name of a snippet in the list of parts of an unpacked boot config.
const SnippetPart = "snippet"

// Format prints a snippet without its contents, which may be secret.
func (s Snippet) Format(f fmt.State, _ rune) {
	_, _ = fmt.Fprintf(f, "snippet, %d bytes", len(s.Contents))
}

// MarshalJSON always fails, because the contents may be secret.
func (Snippet) MarshalJSON() ([]byte, error) { return nil, errEncoded }
