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

// BuiltinRendezvousBinary returns the rendezvous binary that gen gives to control planes, as a gzip stream. Nobody may change it.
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

// lacksRendezvousBinary reports whether gen was built by Go alone, without the control planes' program. Such a gen can read a
// spec and an output folder.
func (p *Project) lacksRendezvousBinary() bool {
	_, err := p.RendezvousBinary("amd64")
	return errors.Is(err, binaries.ErrNotBuilt)
}

// binaryForPreview is for commands that write nothing. If gen carries no program, they use the one in the documents of
// the output folder, so they show the same differences as a complete gen. Without such documents they use a stand-in.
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

// placeholderBinarySize is the size of the packed program in bytes. Some platforms limit the size of documents, so the stand-in
// has to be as large.
const placeholderBinarySize = 4_600_000

// placeholderBinary returns noise in place of a program.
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
