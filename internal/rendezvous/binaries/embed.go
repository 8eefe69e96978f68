// Package binaries embeds the static builds of cmd/rendezvous into gen, so that an operator needs only one file.
// mk/rendezvous.mk makes the builds in the folder builds. This package must not import the service, which needs cgo.
package binaries

import (
	"compress/gzip"
	"embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
)

// builds is the folder. `make rendezvous` writes rendezvous-<architecture>.gz into it, and `make notices` writes
// notices.gz. A fresh clone has only its README.
//
//go:embed builds
var builds embed.FS

// architectures are names of Go (GOARCH). Debian uses the same names for these two.
var architectures = []string{"amd64", "arm64"}

// ErrNotBuilt says that gen was compiled without the rendezvous for an architecture.
var ErrNotBuilt = errors.New("this gen is incomplete: it was built without the rendezvous binary for control planes")

// Get returns the rendezvous for an architecture (a GOARCH value), packed with gzip. The error wraps ErrNotBuilt if
// `make rendezvous` had not run before gen was compiled.
func Get(architecture string) ([]byte, error) { return get(builds, architecture) }

// Notices returns the licences of everything in gen and the rendezvous. It returns an error if gen was compiled
// without make.
func Notices() ([]byte, error) { return notices(builds) }

func notices(folder fs.FS) ([]byte, error) {
	packed, err := folder.Open("builds/notices.gz")
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errors.New("this gen was built without the licences: run make build in Muster's source, which makes bin/gen")
	}
	if err != nil {
		return nil, err
	}
	defer packed.Close()
	text, err := gzip.NewReader(packed)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(text)
}

func get(folder fs.FS, architecture string) ([]byte, error) {
	if !slices.Contains(architectures, architecture) {
		return nil, fmt.Errorf("architecture %q: write one of %s", architecture, strings.Join(architectures, ", "))
	}
	compressed, err := fs.ReadFile(folder, "builds/rendezvous-"+architecture+".gz")
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w (%s), so it cannot make boot configs, only check, explain and diff; for a complete one run "+
			"make build in Muster's source, which makes bin/gen, or install a package of a release", ErrNotBuilt, architecture)
	}
	return compressed, err
}
