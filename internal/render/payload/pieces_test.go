package payload

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// noise cannot be compressed, so deflate stores it as it is.
func noise(seed byte, size int) []byte {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(data) // never fails
	return data
}

func TestPiecesComeBackExactly(t *testing.T) {
	large := Piece{noise(1, 2*LargeFileSize), true}
	falseEnd := Pieces{{slices.Concat(noise(2, LargeFileSize), []byte(pieceEndMarker), noise(3, LargeFileSize)), true}}
	if ends := bytes.Count(falseEnd.Gzip(), []byte(pieceEndMarker)); ends != 2 {
		t.Fatalf("the stream with a false end has %d ends, want 2", ends)
	}
	for name, pieces := range map[string]Pieces{
		"none":              nil,
		"an empty one":      {{}},
		"only a large one":  {large},
		"a large one twice": {{Data: []byte("before")}, large, {Data: []byte("between")}, large},
		"a false end":       falseEnd,
	} {
		for range 2 {
			got, err := Gunzip(pieces.Gzip())
			if err != nil || !bytes.Equal(got, pieces.Bytes()) {
				t.Errorf("%s: %d bytes come back, want the %d that went in: %v", name, len(got), pieces.Size(), err)
			}
			clear(got) // must not reach the next caller
		}
	}
}

func TestPiecesTogetherHaveALimit(t *testing.T) {
	pieces := slices.Repeat(Pieces{{make([]byte, ProgramLimit/8), true}}, 9)
	if _, err := Gunzip(pieces.Gzip()); err == nil || !strings.Contains(err.Error(), "more than") {
		t.Errorf("got %v, want the limit", err)
	}
}

// Gunzip accepts nothing that a reader of the whole stream refuses, or reads in another way.
func FuzzGunzip(f *testing.F) {
	packed := Pieces{{Data: []byte("before before")}, {Data: noise(1, 20)}, {Data: []byte("after")}}.Gzip()
	f.Add(packed)
	for i := range packed {
		damaged := slices.Clone(packed)
		damaged[i] ^= 1
		f.Add(damaged)
		f.Add(packed[:i])
	}
	f.Fuzz(func(t *testing.T, packed []byte) {
		got, err := Gunzip(packed)
		if err != nil {
			return
		}
		if want, err := GunzipAny(packed); err != nil || !bytes.Equal(got, want) {
			t.Errorf("got %q, but the whole stream has %q: %v", got, want, err)
		}
	})
}
