package repository

import (
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/ProtonMail/go-crypto/openpgp/clearsign"
)

// Walker visits the index and the package lists of an apt source in the order in which apt tries them. All paths are
// relative to the directory of the Release file.
type Walker struct {
	// ReadIndexFile returns InRelease, Release or Release.gpg.
	ReadIndexFile func(path string) ([]byte, error)
	// ReadList reads one copy of a package list.
	ReadList func(ListCopy) error
	// IsAbsent reports whether an error means that the server does not have a file. After an error for which IsFinal
	// is true, no alternative is tried.
	IsAbsent, IsFinal func(error) bool
}

// Index is a parsed Release or InRelease file. It is empty for an unsigned source that has neither.
type Index struct {
	Release
	// Signature is nil if an unsigned source has no InRelease.
	Text, Signature []byte
}

// ListCopy is a package list in one compression format, at one path. File is empty if the source has no index.
type ListCopy struct {
	File
	// Name ends with the extension of the compression format. Path is Name, or a path below by-hash.
	Name, Path string
}

// ErrNotClearsigned is returned for an InRelease file without a signature.
var ErrNotClearsigned = errors.New("its InRelease is no signed text")

// Index reads InRelease, or else Release and, for a signed source, its signature.
func (w Walker) Index(signed bool) (Index, error) {
	data, err := w.ReadIndexFile("InRelease")
	if err == nil {
		block, _ := clearsign.Decode(data)
		if block == nil {
			return Index{}, ErrNotClearsigned
		}
		signature, _ := io.ReadAll(block.ArmoredSignature.Body) // a truncated signature fails verification later
		return Index{ParseRelease(block.Bytes), block.Bytes, signature}, nil
	}
	if w.IsFinal(err) {
		return Index{}, err
	}
	data, err = w.ReadIndexFile("Release")
	if !signed && w.IsAbsent(err) {
		return Index{}, nil
	}
	if err != nil {
		return Index{}, fmt.Errorf("its InRelease or Release: %w", err)
	}
	index := Index{Release: ParseRelease(data), Text: data}
	if !signed {
		return index, nil
	}
	index.Signature, err = w.ReadIndexFile("Release.gpg")
	if err != nil {
		return Index{}, fmt.Errorf("its signature, InRelease or Release.gpg: %w", err)
	}
	return index, nil
}

// ListPath returns the path of a component's uncompressed package list.
func ListPath(component, architecture string) string {
	return component + "/binary-" + architecture + "/Packages"
}

// Lists reads the first available copy of each package list. It skips a list that the index does not have.
func (w Walker) Lists(release Release, lists ...string) error {
	for _, list := range lists {
		if err := w.readFirstCopy(release.copiesOf(list)); err != nil {
			return err
		}
	}
	return nil
}

func (w Walker) readFirstCopy(copies []ListCopy) (failure error) {
	for _, list := range copies {
		err := w.ReadList(list)
		if err == nil || w.IsFinal(err) {
			return err
		}
		// An absent file is the least useful error, because indexes often list formats that the server lacks.
		if failure == nil || w.IsAbsent(failure) {
			failure = err
		}
	}
	return failure
}

// compressionOrder is the order in which apt tries the formats of a package list. Source: Acquire::CompressionTypes
// in apt 2.6.
var compressionOrder = []string{".xz", ".bz2", ".gz", ".zst", ""}

// copiesOf prefers the path with the digest, which stays valid while a mirror is being updated. A partial mirror has
// no by-hash directory.
func (r Release) copiesOf(list string) (copies []ListCopy) {
	mayBeUnlisted := len(r.Lists) == 0 && !strings.Contains(list, "/binary-all/")
	for _, suffix := range compressionOrder {
		name := list + suffix
		file, isListed := r.Lists[name]
		if isListed && r.ByHash {
			copies = append(copies, ListCopy{file, name, path.Join(path.Dir(name), "by-hash", file.Algorithm(), file.Digest())})
		}
		if isListed || mayBeUnlisted {
			copies = append(copies, ListCopy{file, name, name})
		}
	}
	return copies
}
