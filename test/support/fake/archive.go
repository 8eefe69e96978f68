package fake

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"io"
	"sync/atomic"
	"testing"
)

func unpack(t testing.TB, archive []byte) map[string]string {
	plain, err := gzip.NewReader(bytes.NewReader(archive))
	Must(t, err)
	files, reader := map[string]string{}, tar.NewReader(plain)
	for header, err := reader.Next(); err == nil; header, err = reader.Next() {
		text, err := io.ReadAll(reader)
		Must(t, err)
		files[header.Name] = string(text)
	}
	return files
}

// lastScript is the part of the last job's archive that has its script.
var lastScript atomic.Pointer[[]byte]

// withoutScript spares the time of unpacking the first part of an archive again, which no fake machine reads.
func withoutScript(t testing.TB, archive []byte) []byte {
	if known := lastScript.Load(); known != nil && bytes.HasPrefix(archive, *known) {
		return archive[len(*known):]
	}
	rest := bytes.NewBuffer(archive)
	first, err := gzip.NewReader(rest)
	Must(t, err)
	first.Multistream(false)
	_, err = io.Copy(io.Discard, first)
	Must(t, err)
	lastScript.Store(new(archive[:len(archive)-rest.Len()]))
	return rest.Bytes()
}
