package plan

import (
	"bytes"
	"fmt"
	"sort"
	"strings"

	"muster/internal/render/payload"
	"muster/internal/rendezvous/bundle"
	"muster/templates"
)

// ScriptBundle has the scripts that gen appends to the rendezvous binary. It does not depend on the spec, so a running control
// plane also has the steps of a worker that is added later.
type ScriptBundle struct {
	Text       []byte
	digest     string
	rangeCache payload.Cache[string]
}

// NewScriptBundle returns the bundle of this gen.
func NewScriptBundle() (*ScriptBundle, error) {
	scripts, err := templates.AllScripts()
	if err != nil {
		return nil, err
	}
	text := bundle.New(scripts)
	return &ScriptBundle{Text: text, digest: bundle.Digest(text)}, nil
}

// byteRanges returns the parts of the bundle that make up a script, as words OFFSET+LENGTH. It returns "" if they would save no
// room, as for a script with values of the spec.
func (b *ScriptBundle) byteRanges(script []byte) string {
	pieces, _ := b.rangeCache.Get(script, func() (string, error) {
		var words []string
		for rest := script; len(rest) > 0; {
			length := sort.Search(len(rest), func(i int) bool { return !bytes.Contains(b.Text, rest[:i+1]) })
			if length == 0 || len(words) > len(script)/minAverageRangeBytes {
				return "", nil
			}
			words = append(words, fmt.Sprintf("%d+%d", bytes.Index(b.Text, rest[:length]), length))
			rest = rest[length:]
		}
		return strings.Join(words, " "), nil
	})
	return pieces
}

// minAverageRangeBytes is the average length in bytes from which pieces are worth their words.
const minAverageRangeBytes = 32

// BundleDigestFromIndex returns the digest of the bundle that the text of a FetchIndex names.
func BundleDigestFromIndex(index []byte) string {
	digest, _, _ := strings.Cut(string(index), " ")
	return digest
}
