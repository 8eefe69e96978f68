package installer

import (
	"cmp"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"

	"github.com/klauspost/compress/zstd"
	"github.com/lima-vm/go-qcow2reader/image/qcow2"

	"muster/internal/download/osimage"
)

// Image is an opened cloud image, with the facts about it that Decide needs.
type Image struct {
	name, architecture string
	file               *os.File
	disk               io.ReaderAt
	// head is the image's first MiB, and body is the rest of the image. end is the offset at which the last partition
	// ends.
	head []byte
	body []diskPiece
	end  int64
	gpt  bool
	// fileSystemTags are the labels and UUIDs of the image's file systems, in fstab syntax such as LABEL=root.
	fileSystemTags []string

	bios    bool
	loaders []efiLoader
	drivers driverIndex
}

func init() {
	qcow2.SetDecompressor(qcow2.CompressionTypeZstd, func(r io.Reader) (io.ReadCloser, error) {
		decoder, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1))
		if err != nil {
			return nil, err
		}
		return decoder.IOReadCloser(), nil
	})
}

// OpenImage opens an image and reads all of it, which takes several seconds. This detects a damaged image before any
// disk is written.
func OpenImage(ctx context.Context, from osimage.Image, architecture string) (*Image, error) {
	file, err := os.Open(from.Path)
	if err != nil {
		return nil, err
	}
	i := &Image{name: from.Name, architecture: architecture, file: file, disk: file}
	if err := i.read(ctx, from); err != nil {
		return nil, errors.Join(fmt.Errorf("%s cannot be installed: %w", from.Name, err), file.Close())
	}
	return i, nil
}

func (i *Image) read(ctx context.Context, from osimage.Image) error {
	if from.Format == osimage.QCOW2 {
		disk, err := openQCOW2(i.file)
		if err != nil {
			return err
		}
		i.disk = disk
	}
	if err := i.readPartitionTable(from.Size); err != nil {
		return err
	}
	return i.readBody(ctx)
}

func openQCOW2(file io.ReaderAt) (io.ReaderAt, error) {
	// Reject a backing file first, because the qcow2 library would open any path that the header names.
	if backing, err := readAt(file, 8, 8); err != nil || !isZero(backing) {
		return nil, cmp.Or(err, errors.New("it has a backing file: make one file of both with qemu-img convert"))
	}
	opened, err := qcow2.Open(file, nil)
	if err != nil {
		return nil, err
	}
	return opened, opened.Readable()
}

// Close closes the image file. Plans that use the image become invalid.
func (i *Image) Close() error { return i.file.Close() }

func (i *Image) readPartitionTable(size int64) (err error) {
	if i.head, err = readAt(i.disk, 0, mib); err != nil {
		return err
	}
	if len(parsePartitions(i.head)) == 0 {
		return errors.New("it has no partitions: take the system's cloud image")
	}
	t, gpt := parseGPT(i.head)
	damaged := errors.New("its partition table is damaged or full: get the image again, or take another")
	if (!gpt && findFreeMBRRecord(i.head) == nil) ||
		(gpt && (crc32.ChecksumIEEE(t.entries) != le.Uint32(t.header[entriesCRCOffset:]) || t.freeEntry() == nil)) {
		return damaged
	}
	i.gpt, i.end = gpt, mib
	for _, p := range parsePartitions(i.head) {
		if p.first > p.last || p.last >= uint64(size/sectorSize) {
			return damaged
		}
		i.end = max(i.end, int64(p.last+1)*sectorSize)
		i.fileSystemTags = append(i.fileSystemTags,
			readFileSystemTags(io.NewSectionReader(i.disk, int64(p.first)*sectorSize, int64(p.last-p.first+1)*sectorSize))...)
	}
	// Skip the start of the MBR, where parted writes 75 bytes of code that boots nothing.
	i.bios = i.architecture == "amd64" && !isZero(i.head[80:440])
	if esp, found := t.findESP(); found {
		part := io.NewSectionReader(i.disk, int64(esp.first)*sectorSize, int64(esp.last-esp.first+1)*sectorSize)
		if i.loaders, err = readEFILoaders(part, architectures[i.architecture].efi); err != nil {
			return fmt.Errorf("its EFI system partition cannot be read: %w; get the image again, or take another", err)
		}
	}
	return nil
}

func (i *Image) readBody(ctx context.Context) error {
	i.drivers = driverIndex{map[string]bool{}, map[string]bool{}}
	buffer := make([]byte, maxPieceSize)
	for at := int64(mib); at < i.end && ctx.Err() == nil; at += maxPieceSize {
		data := buffer[:min(maxPieceSize, i.end-at)]
		if _, err := io.ReadFull(io.NewSectionReader(i.disk, at, int64(len(data))), data); err != nil {
			return fmt.Errorf("it cannot be read at %d MiB: %w; get it again", at/mib, err)
		}
		if isZero(data) {
			i.body = append(i.body, newZeroPiece(at, int64(len(data))))
			continue
		}
		i.drivers.scan(data)
		i.body = append(i.body, diskPiece{at, int64(len(data)), md5.Sum(data), i.disk, at})
	}
	return ctx.Err()
}
