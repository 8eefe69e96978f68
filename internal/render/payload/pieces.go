package payload

import (
	"bytes"
	"errors"
	"hash/crc32"
	"slices"

	"github.com/klauspost/compress/flate"
)

// LargeFileSize is the minimum size in bytes of a file that is encoded, compressed and parsed only once for all
// machines. Smaller files gain more from being compressed together.
const LargeFileSize = 8 << 10

// ConvertCached returns convert(contents). For contents of at least LargeFileSize bytes the result is cached, so
// callers must not modify it.
func ConvertCached[T ~string | ~[]byte, V any](c *Cache[V], contents T, convert func(T) (V, error)) (V, error) {
	if len(contents) < LargeFileSize {
		return convert(contents)
	}
	return get(c, contents, func() (V, error) { return convert(contents) })
}

// Piece is a part of a boot config. Shared is true for a large file, which other machines' boot configs probably
// contain too.
type Piece struct {
	Data   []byte
	Shared bool
}

// Pieces is a boot config, split into consecutive parts.
type Pieces []Piece

// Size returns the total size of all pieces in bytes.
func (all Pieces) Size() (size int) {
	for _, p := range all {
		size += len(p.Data)
	}
	return size
}

// Parts returns the bytes of each piece.
func (all Pieces) Parts() (parts [][]byte) {
	for _, p := range all {
		parts = append(parts, p.Data)
	}
	return parts
}

// Bytes returns the concatenation of all pieces.
func (all Pieces) Bytes() []byte { return bytes.Join(all.Parts(), nil) }

var deflateCache Cache[[]byte]

// finalDeflateBlock is an empty block that ends a deflate stream (RFC 1951, 3.2.6).
const finalDeflateBlock = "\x03\x00"

// Gzip compresses the pieces into one gzip member. Each piece is compressed independently, as pigz does. The result is
// a few percent larger than the result of the package-level Gzip.
func (all Pieces) Gzip() []byte {
	parts := [][]byte{[]byte(gzipHeader)}
	var sum uint32
	for _, p := range all {
		parts = append(parts, p.deflateBlocks())
		sum = crc32.Update(sum, crc32.IEEETable, p.Data)
	}
	return bytes.Join(append(parts, []byte(finalDeflateBlock), trailerOf(sum, all.Size())), nil)
}

func (p Piece) deflateBlocks() []byte {
	if !p.Shared {
		return deflate(p.Data)
	}
	blocks, _ := deflateCache.Get(p.Data, func() ([]byte, error) { return deflate(p.Data), nil })
	return blocks
}

// deflate compresses data into deflate blocks that do not refer to earlier data, and that end on a byte boundary.
func deflate(data []byte) []byte {
	blocks := bytes.NewBuffer(make([]byte, 0, len(data)/2))
	w := writers.Get().(*flate.Writer)
	defer writers.Put(w)
	w.Reset(blocks)
	_, err := w.Write(data)
	neverFails(errors.Join(err, w.Flush()))
	return blocks.Bytes()
}

// pieceEndMarker ends every compressed piece. It is the length field of the empty stored block that a flush writes
// (RFC 1951, 3.2.4).
const pieceEndMarker = "\x00\x00\xff\xff"

var inflateCache Cache[[]byte]

// inflatePieces decompresses a deflate stream piece by piece, and caches the large pieces. If pieceEndMarker happens
// to occur inside a block, that piece fails to decompress, and the whole stream is decompressed at once instead.
func inflatePieces(stream []byte) ([]byte, error) {
	if !bytes.HasSuffix(stream, []byte(pieceEndMarker+finalDeflateBlock)) {
		return inflate(stream)
	}
	var parts [][]byte
	size := 0
	for blocks := range bytes.SplitAfterSeq(stream[:len(stream)-len(finalDeflateBlock)], []byte(pieceEndMarker)) {
		part, err := ConvertCached(&inflateCache, blocks, inflatePiece)
		size += len(part)
		if err != nil || size > ProgramLimit {
			return inflate(stream)
		}
		parts = append(parts, part)
	}
	return bytes.Join(parts, nil), nil
}

func inflatePiece(blocks []byte) ([]byte, error) {
	return inflate(slices.Concat(blocks, []byte(finalDeflateBlock)))
}
