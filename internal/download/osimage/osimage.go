// Package osimage gets the disk image of a profile's system, and sees that it is one that a machine can boot from.
package osimage

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"muster/internal/base/shell"
	"muster/internal/base/urltext"
	"muster/internal/download"
	"muster/profiles"
)

// The formats, by QEMU's names.
const (
	QCOW2 = "qcow2"
	Raw   = "raw"
)

// Image is a file in the cache, which never changes.
type Image struct {
	Path, Format string
	// Name is what its publisher or the user calls the file.
	Name string
	// Size is that of the disk in it, in bytes.
	Size int64
}

// Get returns today's official image of a profile, or else a copy of ownFile if that is not empty.
func Get(ctx context.Context, cache *download.Cache, p *profiles.Profile, architecture, ownFile string) (Image, error) {
	var image Image
	var err error
	if ownFile == "" {
		image.Path, image.Name, err = official(ctx, cache, p, architecture)
	} else if image.Path, err = cache.Own(ctx, ownFile); err != nil {
		err = fmt.Errorf("-image: %w", err)
	}
	if err != nil {
		return Image{}, err
	}
	if ownFile != "" {
		image.Name = filepath.Base(ownFile)
	}
	shown := cmp.Or(ownFile, image.Name)
	image.Path, err = cache.Unpacked(ctx, image.Path)
	if err != nil {
		return Image{}, fmt.Errorf("%s: %w", shown, err)
	}
	if err := image.inspect("qemu-img convert -O qcow2 " + shell.QuoteIfNeeded(shown) + " whole.qcow2"); err != nil {
		return Image{}, fmt.Errorf("%s: %w", shown, err)
	}
	return image, nil
}

func official(ctx context.Context, cache *download.Cache, p *profiles.Profile, architecture string) (path, name string, err error) {
	source, named := p.Image.Sources.Get(architecture)
	if !named {
		return "", "", fmt.Errorf("the profile has no downloadable image for %s: get the OS's cloud image, and pass it with -image "+
			"FILE", architecture)
	}
	if path, name, err = fetch(ctx, cache.GetOrLast, source); err != nil && ctx.Err() == nil {
		err = fmt.Errorf("%w; use -image FILE for a local image", err)
	}
	return path, name, err
}

// Fetch returns the path of a file that a profile names, as it is published, and its name.
func Fetch(ctx context.Context, cache *download.Cache, s profiles.ImageSource) (path, name string, err error) {
	path, name, err = fetch(ctx, cache.Get, s)
	if errors.Is(err, download.ErrGone) {
		err = fmt.Errorf("%w; if the image has moved, update gen, or set the new URL at %s in a custom profile",
			err, s.Path)
	}
	return path, name, err
}

type getter func(context.Context, download.Source) (path, name string, err error)

func fetch(ctx context.Context, get getter, s profiles.ImageSource) (path, name string, err error) {
	if s.Checksums.V == "" && s.SHA256.V == "" {
		return "", "", fmt.Errorf("cannot verify %s: set checksums or sha256 at %s in the profile", urltext.Hide(s.URL.V), s.Path)
	}
	return get(ctx, download.Source{URL: s.URL.V, Checksums: s.Checksums.V, SHA256: s.SHA256.V})
}

// Places in the header of qcow2.
const (
	atVersion, atBackingFile, atSize, atEncryption, atFeatures = 4, 8, 24, 32, 72

	externalData = 1 << 2
)

// otherFormats are known by their first bytes.
var otherFormats = map[string]string{"KDMV": "VMDK", "# Disk DescriptorFile": "VMDK", "vhdxfile": "VHDX", "conectix": "VHD", "<<< ": "VDI"}

// IsImage reports whether a file is a disk that Get would return. A kernel for PCs begins with a boot sector too.
func IsImage(path string) bool {
	const atKernelMark = 0x202
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()
	mark := make([]byte, 4)
	_, _ = file.ReadAt(mark, atKernelMark) // a shorter file has none
	return string(mark) != "HdrS" && (&Image{Path: path}).inspect("") == nil
}

// inspect finds format and size. convert is the command that makes a usable image of one that is not.
func (i *Image) inspect(convert string) error {
	const isoMark = 0x8001
	file, err := os.Open(i.Path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	head := make([]byte, isoMark+5)
	if _, err := file.ReadAt(head, 0); err != nil && err != io.EOF {
		return err
	}
	if string(head[:4]) == "QFI\xfb" {
		number := binary.BigEndian
		i.Format, i.Size = QCOW2, int64(number.Uint64(head[atSize:]))
		switch {
		case number.Uint64(head[atBackingFile:]) != 0,
			number.Uint32(head[atVersion:]) > 2 && number.Uint64(head[atFeatures:])&externalData != 0:
			return errors.New("it has a backing file; to merge both into one file, run: " + convert)
		case number.Uint32(head[atEncryption:]) != 0:
			return errors.New("it is encrypted: name an image that is not")
		case i.Size <= 0:
			return errors.New("its header is damaged: get it again")
		}
		return nil
	}
	for mark, format := range otherFormats {
		if strings.HasPrefix(string(head), mark) {
			return fmt.Errorf("its format is %s, and not qcow2 or raw; this converts it: %s", format, convert)
		}
	}
	switch {
	case string(head[isoMark:]) == "CD001":
		return errors.New("this is an ISO: use the OS's cloud image, which is a disk with the OS already installed")
	case string(head[510:512]) != "\x55\xaa":
		return errors.New("this is neither qcow2 nor a raw disk with a partition table: use the OS's cloud image")
	}
	i.Format = Raw
	i.Size, err = file.Seek(0, io.SeekEnd)
	return err
}
