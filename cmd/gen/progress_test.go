package main

import (
	"bytes"
	"strings"
	"testing"
	"time"
)

// TestProgress: nothing is drawn in the first second, or if there is no terminal. In the end the line is removed.
func TestProgress(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	early := &progress{w: &out, begin: time.Now()}
	early.of("documents")(1, 2)
	early.clear()
	newProgress(&out).of("documents")(1, 2)
	if out.Len() > 0 {
		t.Errorf("drew %q", out.String())
	}
	late := &progress{w: &out, begin: time.Now().Add(-time.Minute)}
	late.of("documents")(500, 1000)
	late.of("documents")(501, 1000) // too soon after the last
	late.clear()
	want := "\r\x1b[Kdocuments [" + strings.Repeat("#", 12) + strings.Repeat(".", 12) + "] 500 of 1000\r\x1b[K"
	if out.String() != want {
		t.Errorf("drew %q, want %q", out.String(), want)
	}
}

// A download has a bar on a terminal, and a line now and then elsewhere.
func TestProgressOfADownload(t *testing.T) {
	t.Parallel()
	var out bytes.Buffer
	long := time.Now().Add(-time.Minute)
	for _, p := range []*progress{{w: &out, begin: long}, {log: &out, logged: long}} {
		p.bytes("os\x1b.img", 100<<20, 300<<20)
		p.bytes("os\x1b.img", 300<<20, 300<<20)
	}
	want := "\r\x1b[Kos\ufffd.img [" + strings.Repeat("#", 8) + strings.Repeat(".", 16) + "] 100 of 300 MiB\r\x1b[K" +
		"gen: os\ufffd.img: 100 of 300 MiB\n"
	if out.String() != want {
		t.Errorf("drew %q, want %q", out.String(), want)
	}
}
