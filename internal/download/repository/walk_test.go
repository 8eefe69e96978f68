package repository

import (
	"errors"
	"io/fs"
	"slices"
	"testing"
)

func TestWalkerTriesCopiesInAptsOrder(t *testing.T) {
	const list = "main/binary-amd64/Packages"
	listed := ParseRelease([]byte("Acquire-By-Hash: yes\nSHA256:\n aa 1 " + list + ".gz\n bb 1 " + list + ".xz\n"))
	const xzByHash, gzByHash = "main/binary-amd64/by-hash/SHA256/bb", "main/binary-amd64/by-hash/SHA256/aa"
	for name, c := range map[string]struct {
		release Release
		answers map[string]error
		tried   []string
		want    error
	}{
		"by its digest":  {listed, map[string]error{xzByHash: nil}, []string{xzByHash}, nil},
		"another format": {listed, map[string]error{list + ".gz": nil}, []string{xzByHash, list + ".xz", gzByHash, list + ".gz"}, nil},
		"a final error":  {listed, map[string]error{xzByHash: fs.ErrClosed}, []string{xzByHash}, fs.ErrClosed},
		"the useful error": {listed, map[string]error{list + ".xz": fs.ErrInvalid},
			[]string{xzByHash, list + ".xz", gzByHash, list + ".gz"}, fs.ErrInvalid},
		"without an index": {Release{}, map[string]error{list + ".gz": nil}, []string{list + ".xz", list + ".bz2", list + ".gz"}, nil},
	} {
		var tried []string
		walker := Walker{IsAbsent: func(err error) bool { return errors.Is(err, fs.ErrNotExist) },
			IsFinal: func(err error) bool { return errors.Is(err, fs.ErrClosed) },
			ReadList: func(list ListCopy) error {
				tried = append(tried, list.Path)
				if err, has := c.answers[list.Path]; has {
					return err
				}
				return fs.ErrNotExist
			}}
		if err := walker.Lists(c.release, list, ListPath("main", "all")); !errors.Is(err, c.want) || !slices.Equal(tried, c.tried) {
			t.Errorf("%s: %v after %q", name, err, tried)
		}
	}
}
