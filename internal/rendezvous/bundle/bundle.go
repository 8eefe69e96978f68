// Package bundle reads and stores script bundles. A bundle contains all first-boot scripts, for machines whose boot
// config is too small to hold them. gen appends the bundle to the rendezvous binary, so the binary is compiled without
// scripts and cannot contain stale ones. Machines request a bundle by its SHA-256, and verify it themselves. Start
// reading at New and Dir.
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

// trailerFormat is the last line of a bundle. It records the size of the scripts before it.
const trailerFormat = "# Muster's scripts: %010d bytes\n"

// New creates a bundle by appending the trailer to the scripts' text.
func New(text []byte) []byte { return fmt.Appendf(slices.Clip(text), trailerFormat, len(text)) }

// Digest returns the SHA-256 that identifies a bundle, in hex.
func Digest(bundle []byte) string { return fmt.Sprintf("%x", sha256.Sum256(bundle)) }

// ErrNoBundle means that a binary has no bundle, because it came straight from the compiler and not from gen.
var ErrNoBundle = errors.New("the binary carries no scripts: take the one that gen rendezvous writes")

// readFromBinary returns the bundle that is appended to a binary.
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

// Dir is a directory with the bundles of all rendezvous binaries that have run on a control plane. Bundles are never
// deleted, because a pool's launch template may request an old bundle after the rendezvous is updated.
type Dir string

// AddFromBinary copies the bundle that is appended to a binary into the directory.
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

// Get returns the bundle with the given digest. It returns fs.ErrNotExist if the bundle is missing or corrupt.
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
