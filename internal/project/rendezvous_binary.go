package project

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"math/rand/v2"

	"muster/internal/generate"
	"muster/internal/inspect/diff"
	"muster/internal/render/payload"
	"muster/internal/rendezvous/binaries"
)

// BuiltinRendezvousBinary returns the gzip-compressed rendezvous binary that gen ships to control planes. Callers must
// not modify the result.
func BuiltinRendezvousBinary(architecture string) ([]byte, error) {
	return builtinBinaryCache.Get([]byte(architecture), func() ([]byte, error) {
		program, err := binaries.Get(architecture)
		if err != nil {
			return nil, err
		}
		return generate.WithScripts(program)
	})
}

var builtinBinaryCache payload.Cache[[]byte]

// lacksRendezvousBinary reports whether gen was built with plain go build, without the embedded rendezvous binary.
// Such a build can still read a spec and an output directory.
func (p *Project) lacksRendezvousBinary() bool {
	_, err := p.RendezvousBinary("amd64")
	return errors.Is(err, binaries.ErrNotBuilt)
}

// binaryForPreview returns the rendezvous binary for commands that write nothing. If gen has no embedded binary, it
// reuses the binary from the output directory, so diffs are the same as with a complete build. If there is none
// either, it returns a placeholder.
func (p *Project) binaryForPreview(architecture string) ([]byte, error) {
	program, err := p.RendezvousBinary(architecture)
	if !errors.Is(err, binaries.ErrNotBuilt) {
		return program, err
	}
	if p.Out != "" {
		if program := diff.ExtractRendezvousBinary(p.Out, architecture); program != nil {
			return program, nil
		}
	}
	return placeholderBinary()
}

// placeholderBinarySize is the typical size of the compressed rendezvous binary, in bytes. The placeholder must be
// equally large, because some platforms limit the size of boot configs.
const placeholderBinarySize = 4_600_000

// placeholderBinary returns a gzip stream of pseudo-random bytes, as a substitute for the rendezvous binary.
func placeholderBinary() ([]byte, error) {
	var packed bytes.Buffer
	w, err := gzip.NewWriterLevel(&packed, gzip.NoCompression)
	if err != nil {
		return nil, err
	}
	_, err = io.CopyN(w, rand.NewChaCha8([32]byte{}), placeholderBinarySize)
	err = errors.Join(err, w.Close())
	return packed.Bytes(), err
}
