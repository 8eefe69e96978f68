package backup

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"hash"
	"io"
)

// errSnapshotDamaged means that an etcd snapshot has the wrong size or checksum.
var errSnapshotDamaged = errors.New("etcd's snapshot is cut short or damaged")

// verifyingSnapshotReader reads an etcd snapshot and verifies the SHA-256 at its end. On a mismatch, Read returns
// errSnapshotDamaged.
type verifyingSnapshotReader struct {
	from io.Reader
	size int64

	read int64
	sum  hash.Hash
	end  []byte
}

func (s *verifyingSnapshotReader) Read(p []byte) (int, error) {
	n, err := s.from.Read(p)
	data := max(0, min(int64(n), s.size-sha256.Size-s.read))
	s.sum.Write(p[:data])
	s.end = append(s.end, p[data:n]...)
	s.read += int64(n)
	if s.read > s.size || (err == io.EOF && !bytes.Equal(s.end, s.sum.Sum(nil))) {
		return 0, errSnapshotDamaged
	}
	return n, err
}
