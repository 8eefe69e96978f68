// Package bundle reads and keeps script bundles. A bundle is the text of all first-boot scripts, for machines whose boot
// config has no room for them. gen appends it to the rendezvous binary, so the binary is built without any script, and
// cannot have stale ones. Machines ask for a bundle by its SHA-256, and check it themselves.
package bundle

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"muster/internal/base/durable"
)

// trailerFormat ends a bundle. It has the size of the text before it.
const trailerFormat = "# Muster's scripts: %010d bytes\n"

// New returns the bundle with a text.
func New(text []byte) []byte { return fmt.Appendf(slices.Clip(text), trailerFormat, len(text)) }

// Digest returns the name of a bundle.
func Digest(bundle []byte) string { return fmt.Sprintf("%x", sha256.Sum256(bundle)) }

// ErrNoBundle is for a binary that comes from the compiler, and not from gen.
var ErrNoBundle = errors.New("the binary carries no scripts: take the one that gen rendezvous writes")

// readFromBinary returns the bundle at the end of a binary.
func readFromBinary(binary string) ([]byte, error) {
	f, err := os.Open(binary)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	last := New(nil)
	end := info.Size() - int64(len(last))
	if _, err := f.ReadAt(last, end); err != nil {
		return nil, err
	}
	var size int64
	if _, err := fmt.Sscanf(string(last), trailerFormat, &size); err != nil || size < 0 || size > end {
		return nil, ErrNoBundle
	}
	text := make([]byte, size)
	if _, err := f.ReadAt(text, end-size); err != nil {
		return nil, err
	}
	return New(text), nil
}

// Dir has the bundles of all binaries that have run on a control plane. None is ever deleted, because a pool's launch
// template outlives an update of the rendezvous.
type Dir string

// AddFromBinary adds the bundle of a binary.
func (f Dir) AddFromBinary(binary string) error {
	bundle, err := readFromBinary(binary)
	if err != nil {
		return err
	}
	if _, err := f.Get(Digest(bundle)); err == nil {
		return nil
	}
	return durable.Replace(filepath.Join(string(f), Digest(bundle)), bundle)
}

var digestPattern = regexp.MustCompile(`^[0-9a-f]{64}$`)

// Get returns a bundle. The error is fs.ErrNotExist if it is missing or damaged.
func (f Dir) Get(digest string) ([]byte, error) {
	if !digestPattern.MatchString(digest) {
		return nil, fs.ErrNotExist
	}
	bundle, err := os.ReadFile(filepath.Join(string(f), digest))
	if err != nil {
		return nil, err
	}
	if Digest(bundle) != digest {
		return nil, fs.ErrNotExist
	}
	return bundle, nil
}
