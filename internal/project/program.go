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

// BuiltinProgram returns the rendezvous binary that gen gives to control planes, as a gzip stream. Nobody may change it.
func BuiltinProgram(architecture string) ([]byte, error) {
	return builtinPrograms.Get([]byte(architecture), func() ([]byte, error) {
		program, err := binaries.Get(architecture)
		if err != nil {
			return nil, err
		}
		return generate.WithScripts(program)
	})
}

var builtinPrograms payload.Cache[[]byte]

// lacksProgram reports whether gen was built by Go alone, without the control planes' program. Such a gen can read a
// spec and an output folder.
func (p *Project) lacksProgram() bool {
	_, err := p.Program("amd64")
	return errors.Is(err, binaries.ErrNotBuilt)
}

// programToLookAt is for commands that write nothing. If gen carries no program, they use the one in the documents of
// the output folder, so they show the same differences as a complete gen. Without such documents they use a stand-in.
func (p *Project) programToLookAt(architecture string) ([]byte, error) {
	program, err := p.Program(architecture)
	if !errors.Is(err, binaries.ErrNotBuilt) {
		return program, err
	}
	if p.Out != "" {
		if program := diff.Program(p.Out, architecture); program != nil {
			return program, nil
		}
	}
	return standIn()
}

// usualSize is the size of the packed program in bytes. Some platforms limit the size of documents, so the stand-in
// has to be as large.
const usualSize = 4_600_000

// standIn returns noise in place of a program.
func standIn() ([]byte, error) {
	var packed bytes.Buffer
	w, err := gzip.NewWriterLevel(&packed, gzip.NoCompression)
	if err != nil {
		return nil, err
	}
	_, err = io.CopyN(w, rand.NewChaCha8([32]byte{}), usualSize)
	err = errors.Join(err, w.Close())
	return packed.Bytes(), err
}
