// Package osimage downloads the disk image of a profile's OS, and checks that a machine can boot from it. Start
// reading at Get.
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

// The supported image formats, as QEMU names them.
const (
	QCOW2 = "qcow2"
	Raw   = "raw"
)

// Image is an immutable disk image in the download cache.
type Image struct {
	Path, Format string
	// Name is the base name of the upstream file, or of the user's file.
	Name string
	// Size is the virtual size of the disk, in bytes.
	Size int64
}

// Get returns the current official image of a profile. If userFile is not empty, it returns a cached copy of that file
// instead.
func Get(ctx context.Context, cache *download.Cache, p *profiles.Profile, architecture, userFile string) (Image, error) {
	var image Image
	var err error
	if userFile == "" {
		image.Path, image.Name, err = fetchOfficialImage(ctx, cache, p, architecture)
	} else if image.Path, err = cache.ImportFile(ctx, userFile); err != nil {
		err = fmt.Errorf("-image: %w", err)
	}
	if err != nil {
		return Image{}, err
	}
	if userFile != "" {
		image.Name = filepath.Base(userFile)
	}
	shown := cmp.Or(userFile, image.Name)
	image.Path, err = cache.Decompress(ctx, image.Path)
	if err != nil {
		return Image{}, fmt.Errorf("%s: %w", shown, err)
	}
	if err := image.detectFormatAndSize("qemu-img convert -O qcow2 " + shell.QuoteIfNeeded(shown) + " whole.qcow2"); err != nil {
		return Image{}, fmt.Errorf("%s: %w", shown, err)
	}
	return image, nil
}

func fetchOfficialImage(ctx context.Context, cache *download.Cache, p *profiles.Profile, architecture string) (path, name string,
	err error) {
	source, named := p.Image.Sources.Get(architecture)
	if !named {
		return "", "", fmt.Errorf("the profile has no downloadable image for %s: get the OS's cloud image, and pass it with -image "+
			"FILE", architecture)
	}
	if path, name, err = fetchVerified(ctx, cache.FetchSourceWithFallback, source); err != nil && ctx.Err() == nil {
		err = fmt.Errorf("%w; use -image FILE for a local image", err)
	}
	return path, name, err
}

// FetchProfileFile downloads a file that a profile refers to, without decompressing it. It returns the path in the
// cache and the upstream file name.
func FetchProfileFile(ctx context.Context, cache *download.Cache, s profiles.ImageSource) (path, name string, err error) {
	path, name, err = fetchVerified(ctx, cache.FetchSource, s)
	if errors.Is(err, download.ErrNotFound) {
		err = fmt.Errorf("%w; if the image has moved, update gen, or set the new URL at %s in a custom profile",
			err, s.Path)
	}
	return path, name, err
}

type fetchFunc func(context.Context, download.Source) (path, name string, err error)

func fetchVerified(ctx context.Context, get fetchFunc, s profiles.ImageSource) (path, name string, err error) {
	if s.Checksums.V == "" && s.SHA256.V == "" {
		return "", "", fmt.Errorf("cannot verify %s: set checksums or sha256 at %s in the profile", urltext.Hide(s.URL.V), s.Path)
	}
	return get(ctx, download.Source{URL: s.URL.V, Checksums: s.Checksums.V, SHA256: s.SHA256.V})
}

// Byte offsets of fields in the qcow2 header, and the feature flag for an external data file.
const (
	versionOffset, backingFileOffset, sizeOffset, encryptionOffset, featuresOffset = 4, 8, 24, 32, 72

	externalDataFlag = 1 << 2
)

// unsupportedFormatsByMagic maps the first bytes of a file to the name of a disk format that gen cannot use.
var unsupportedFormatsByMagic = map[string]string{"KDMV": "VMDK", "# Disk DescriptorFile": "VMDK", "vhdxfile": "VHDX", "conectix": "VHD",
	"<<< ": "VDI"}

// IsImage reports whether a file is a disk image that Get would accept. It excludes x86 kernels, which also begin with
// a boot sector.
func IsImage(path string) bool {
	const atKernelMark = 0x202
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()
	mark := make([]byte, 4)
	_, _ = file.ReadAt(mark, atKernelMark) // a file that is too short is not a kernel
	return string(mark) != "HdrS" && (&Image{Path: path}).detectFormatAndSize("") == nil
}

// detectFormatAndSize sets Format and Size, or fails if the image is unusable. convert is the conversion command that
// errors suggest.
func (i *Image) detectFormatAndSize(convert string) error {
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
		i.Format, i.Size = QCOW2, int64(number.Uint64(head[sizeOffset:]))
		switch {
		case number.Uint64(head[backingFileOffset:]) != 0,
			number.Uint32(head[versionOffset:]) > 2 && number.Uint64(head[featuresOffset:])&externalDataFlag != 0:
			return errors.New("it has a backing file; to merge both into one file, run: " + convert)
		case number.Uint32(head[encryptionOffset:]) != 0:
			return errors.New("it is encrypted: name an image that is not")
		case i.Size <= 0:
			return errors.New("its header is damaged: get it again")
		}
		return nil
	}
	for mark, format := range unsupportedFormatsByMagic {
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
