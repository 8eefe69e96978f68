package debian

import (
	"archive/tar"
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/gob"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/ulikunitz/xz"

	"muster/internal/base/durable"
)

// ExtractFiles returns the regular files of a package whose full path, such as usr/lib/ipxe/undionly.kpxe, matches a
// regular expression. It fails if no file matches. The result is cached, because unpacking is slow.
func (a *Archive) ExtractFiles(ctx context.Context, architecture, name, pattern string) (map[string][]byte, error) {
	address, digest, err := a.findPackage(ctx, architecture, name)
	if err != nil {
		return nil, err
	}
	kept := filepath.Join(a.Cache.Dir, "packages", fmt.Sprintf("%x", sha256.Sum256([]byte(digest+pattern))))
	files, err := readCachedFiles(kept)
	if err == nil {
		return files, nil
	}
	deb, err := a.fetchFile(ctx, address, digest)
	if err != nil {
		return nil, err
	}
	files, err = a.unpackDeb(ctx, deb, name, regexp.MustCompile("^(?:"+pattern+")$"))
	if err != nil {
		return nil, fmt.Errorf("cannot unpack Debian's package %s: %w", name, err)
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("Debian's package %s has no file %s: look for a newer gen", name, pattern)
	}
	return files, durable.Write(kept, func(file *os.File) error { return gob.NewEncoder(file).Encode(files) })
}

func readCachedFiles(name string) (files map[string][]byte, err error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	err = gob.NewDecoder(file).Decode(&files)
	return files, err
}

func (a *Archive) unpackDeb(ctx context.Context, deb, name string, wanted *regexp.Regexp) (map[string][]byte, error) {
	file, err := os.Open(deb)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	packed, err := findArMember(file, "data.tar.xz")
	if err != nil {
		return nil, err
	}
	unpacked, err := xz.NewReader(bufio.NewReaderSize(packed, 1<<20))
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	for archive := tar.NewReader(unpacked); ctx.Err() == nil; {
		header, err := archive.Next()
		if a.Cache.Progress != nil {
			done, _ := packed.Seek(0, io.SeekCurrent)
			a.Cache.Progress("unpacking "+name, done, packed.Size())
		}
		if err == io.EOF {
			return files, nil
		}
		if err != nil {
			return nil, err
		}
		if header.Typeflag != tar.TypeReg || !wanted.MatchString(path.Clean(header.Name)) {
			continue
		}
		files[path.Clean(header.Name)], err = io.ReadAll(archive)
		if err != nil {
			return nil, err
		}
	}
	return nil, ctx.Err()
}

// findArMember returns the named file of an ar archive, in the format that deb(5) describes.
func findArMember(file io.ReaderAt, name string) (*io.SectionReader, error) {
	header := make([]byte, 60)
	for at := int64(len("!<arch>\n")); ; {
		_, errRead := file.ReadAt(header, at)
		size, err := strconv.ParseUint(strings.TrimSpace(string(header[48:58])), 10, 40)
		if errRead != nil || err != nil {
			return nil, fmt.Errorf("it has no %s", name)
		}
		at += int64(len(header))
		if strings.TrimRight(string(header[:16]), "/ ") == name {
			return io.NewSectionReader(file, at, int64(size)), nil
		}
		at += int64(size + size%2)
	}
}
