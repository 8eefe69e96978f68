package payload

import (
	"bytes"
	"errors"
	"hash/crc32"
	"slices"

	"github.com/klauspost/compress/flate"
)

// LargeFileSize is the size in bytes from which a file is encoded, compressed and parsed once for all machines that have it.
// Smaller files gain more from being compressed together.
const LargeFileSize = 8 << 10

// ConvertCached returns convert(contents). If they are Large, convert runs once, and nobody may change its result.
func ConvertCached[T ~string | ~[]byte, V any](c *Cache[V], contents T, convert func(T) (V, error)) (V, error) {
	if len(contents) < LargeFileSize {
		return convert(contents)
	}
	return get(c, contents, func() (V, error) { return convert(contents) })
}

// Piece is a part of a document. Shared is true for a Large file, which other documents probably have too.
type Piece struct {
	Data   []byte
	Shared bool
}

// Pieces are a document.
type Pieces []Piece

// Size returns the size of the document in bytes.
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

// Bytes returns the document in one piece.
func (all Pieces) Bytes() []byte { return bytes.Join(all.Parts(), nil) }

var deflateCache Cache[[]byte]

// finalDeflateBlock is an empty block that ends a deflate stream (RFC 1951, 3.2.6).
const finalDeflateBlock = "\x03\x00"

// Gzip returns the document as one gzip member, in which each piece is compressed by itself, as pigz does it. That makes
// it a few percent larger than the function Gzip does.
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

// deflate returns blocks that refer to nothing before them, and end at a whole byte.
func deflate(data []byte) []byte {
	blocks := bytes.NewBuffer(make([]byte, 0, len(data)/2))
	w := writers.Get().(*flate.Writer)
	defer writers.Put(w)
	w.Reset(blocks)
	_, err := w.Write(data)
	neverFails(errors.Join(err, w.Flush()))
	return blocks.Bytes()
}

// pieceEndMarker is the length of the empty stored block with which deflate ends a piece (RFC 1951, 3.2.4).
const pieceEndMarker = "\x00\x00\xff\xff"

var inflateCache Cache[[]byte]

// inflatePieces is inflate, which unpacks a Large piece once for all documents that have it. The bytes of pieceEndMarker may also
// be inside a block. Then a piece cannot be read by itself, and the stream is read as a whole.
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
