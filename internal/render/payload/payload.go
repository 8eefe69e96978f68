// Package payload owns the forms in which a document has a file's bytes: as they are, in base64, or compressed and in
// base64. It decides which bytes are text that every reader takes alike. It compresses so that the same bytes give
// the same output on every machine. It must not know any document format.
package payload

import (
	"bytes"
	stdflate "compress/flate" // the standard library's, so that a fault of the compressor's is seen
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"sync"
	"unicode/utf8"

	"github.com/klauspost/compress/flate"
)

// Limit is the size in bytes above which a document is compressed as a whole, unless its platform is known to have room. It is
// the most user data that EC2 takes, the smallest limit of all platforms.
const Limit = 16 << 10

// ProgramLimit is the largest uncompressed program in bytes: five times the size of our largest. Readers of documents
// keep a program in memory several times.
const ProgramLimit = 64 << 20

// Plain reports whether a literal block of YAML can carry contents exactly, for every reader of YAML 1.1 and 1.2.
// Such a text is printable ASCII in lines that end in a line feed, the last one too. Lines that end in white space,
// and a first line that starts with it, are excluded, because writers and readers disagree about them. Tabs are
// excluded for the same reason.
func Plain[T ~string | ~[]byte](contents T) bool {
	if len(contents) == 0 || contents[0] == ' ' || contents[0] == '\n' || contents[len(contents)-1] != '\n' {
		return false
	}
	for i := range len(contents) {
		switch c := contents[i]; {
		case ' ' <= c && c <= '~':
		case c != '\n' || contents[i-1] == ' ' || (contents[i-1] == '\n' && i == len(contents)-1):
			return false
		}
	}
	return true
}

// IsText reports whether contents are for people to read. Anything else is a binary.
func IsText(contents []byte) bool { return utf8.Valid(contents) && bytes.IndexByte(contents, 0) < 0 }

// Base64 returns contents in standard base64 on one line.
func Base64(contents []byte) string { return base64.StdEncoding.EncodeToString(contents) }

// level is the highest useful one. Level 9 takes three times as long and saves one byte in two hundred.
const level = 8

// writers keeps compressors for the next file. Each needs almost a megabyte.
var writers = sync.Pool{New: func() any {
	w, err := flate.NewWriter(io.Discard, level)
	neverFails(err) // the level is a constant
	return w
}}

// gzipHeader has neither a name nor a time (RFC 1952, 2.3), so that equal contents give an equal result. 255 means an
// unknown operating system.
const gzipHeader = "\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\xff"

// Gzip returns contents compressed with gzip.
func Gzip(contents []byte) []byte {
	var compressed bytes.Buffer
	compressed.Grow(len(contents)/2 + 64)
	compressed.WriteString(gzipHeader)
	w := writers.Get().(*flate.Writer)
	defer writers.Put(w)
	w.Reset(&compressed)
	_, err := w.Write(contents)
	neverFails(errors.Join(err, w.Close()))
	compressed.Write(gzipTrailer(contents))
	return compressed.Bytes()
}

// gzipTrailer follows compressed contents (RFC 1952, 2.3.1).
func gzipTrailer(contents []byte) []byte {
	return trailerOf(crc32.ChecksumIEEE(contents), len(contents))
}

func trailerOf(sum uint32, size int) []byte {
	return binary.LittleEndian.AppendUint32(binary.LittleEndian.AppendUint32(nil, sum), uint32(size))
}

// GzipBase64 returns contents compressed with gzip and in standard base64 on one line.
func GzipBase64(contents []byte) string { return Base64(Gzip(contents)) }

// neverFails panics on errors that only a fault in this program could cause, because a buffer in memory accepts
// everything.
func neverFails(err error) {
	if err != nil {
		panic(fmt.Sprintf("payload: compress into memory: %v", err))
	}
}

// Shorter returns the shorter base64 form of contents, and whether it is the compressed one. Compression has to save
// more than margin bytes, which the document needs to announce it.
func Shorter(contents []byte, margin int) (text string, compressed bool) {
	plain := Base64(contents)
	if packed := GzipBase64(contents); len(packed)+margin < len(plain) {
		return packed, true
	}
	return plain, false
}

// FromBase64 is the inverse of Base64.
func FromBase64(text string) ([]byte, error) { return base64.StdEncoding.Strict().DecodeString(text) }

// FromGzipBase64 is the inverse of GzipBase64.
func FromGzipBase64(text string) ([]byte, error) {
	packed, err := FromBase64(text)
	if err != nil {
		return nil, err
	}
	return Gunzip(packed)
}

// inflaters keeps decompressors for the next file.
var inflaters = sync.Pool{New: func() any { return stdflate.NewReader(nil) }}

// Gunzip returns the contents of one gzip stream made by Gzip, ProgramLimit bytes at most. It refuses packed with
// another header, a second stream, or anything after the first one.
func Gunzip(packed []byte) ([]byte, error) {
	deflated, isOurs := bytes.CutPrefix(packed, []byte(gzipHeader))
	if !isOurs {
		return nil, errors.New("the gzip stream's header is not the one that it should have")
	}
	end := max(0, len(deflated)-len(gzipTrailer(nil)))
	contents, err := inflatePieces(deflated[:end])
	if err != nil {
		return nil, err
	}
	if !bytes.Equal(deflated[end:], gzipTrailer(contents)) {
		return nil, errNoSum
	}
	return contents, nil
}

var errNoSum = errors.New("the gzip stream does not end with the sum of what it holds")

// inflate returns the contents of a deflate stream with nothing after it, ProgramLimit bytes at most.
func inflate(stream []byte) ([]byte, error) {
	rest := bytes.NewReader(stream)
	r := inflaters.Get().(io.ReadCloser)
	defer inflaters.Put(r)
	if err := r.(stdflate.Resetter).Reset(rest, nil); err != nil {
		return nil, err
	}
	out := bytes.NewBuffer(make([]byte, 0, 4*rest.Len()+bytes.MinRead))
	if _, err := out.ReadFrom(io.LimitReader(r, ProgramLimit+1)); err != nil {
		return nil, err
	}
	if out.Len() > ProgramLimit {
		return nil, fmt.Errorf("more than %d bytes come out of the gzip stream", ProgramLimit)
	}
	if rest.Len() > 0 {
		return nil, errNoSum
	}
	return out.Bytes(), nil
}

// GunzipAny returns the contents of a gzip stream that any program has made, ProgramLimit bytes at most.
func GunzipAny(packed []byte) ([]byte, error) {
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	contents, err := io.ReadAll(io.LimitReader(r, ProgramLimit+1))
	if len(contents) > ProgramLimit {
		return nil, fmt.Errorf("more than %d bytes come out of the gzip stream", ProgramLimit)
	}
	return contents, err
}

// measured keeps the results of Measure, because all control planes have the same program.
var measured Cache[program]

type program struct {
	digest string
	size   int64
}

// Measure returns the SHA-256 (in lower-case hexadecimal) and the size in bytes of a gzip stream's contents, without
// keeping them. More than most bytes are an error.
func Measure(packed []byte, most int64) (digest string, size int64, err error) {
	p, err := measured.Get(packed, func() (program, error) { return measure(packed, most) })
	if err != nil {
		return "", 0, err
	}
	if p.size > most {
		return "", 0, fmt.Errorf("holds more than %d bytes", most)
	}
	return p.digest, p.size, nil
}

// measure reads at most one byte more than most.
func measure(packed []byte, most int64) (program, error) {
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return program{}, err
	}
	h := sha256.New()
	size, err := io.Copy(h, io.LimitReader(r, most+1))
	if err != nil {
		return program{}, err
	}
	if size > most {
		return program{}, fmt.Errorf("holds more than %d bytes", most)
	}
	return program{hex.EncodeToString(h.Sum(nil)), size}, nil
}
