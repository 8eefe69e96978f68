package download

import (
	"bytes"
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/ulikunitz/xz"
)

func TestACopyStaysWhenTheFileChanges(t *testing.T) {
	cache := &Cache{Dir: t.TempDir()}
	file := write(t, filepath.Join(t.TempDir(), "os.img"), content)
	old, errOld := cache.ImportFile(t.Context(), file)
	write(t, file, content[1:])
	newer, err := cache.ImportFile(t.Context(), file)
	isFile(t, old, errOld, content)
	isFile(t, newer, err, content[1:])

	write(t, file, content[2:])
	cache.Progress = func(name string, _, _ int64) {
		if name == "copying os.img" {
			write(t, file, content[3:])
		}
	}
	_, err = cache.ImportFile(t.Context(), file)
	fails(t, err, "has changed while it was read")
	_, err = cache.ImportFile(t.Context(), os.DevNull)
	fails(t, err, "is not a regular file")
	if all := cache.has("*/*"); len(all) != 2 {
		t.Errorf("the cache has %q", all)
	}
}

func TestUnpacked(t *testing.T) {
	var byXZ, byGzip bytes.Buffer
	w, _ := xz.NewWriter(&byXZ)
	for _, packer := range []io.WriteCloser{w, gzip.NewWriter(&byGzip)} {
		_, _ = packer.Write(content)
		_ = packer.Close()
	}
	for _, c := range []struct{ packed, want []byte }{
		{byXZ.Bytes(), content}, {byGzip.Bytes(), content}, {content, content}, {[]byte("B"), []byte("B")},
		{[]byte("\x42\x5a\x68\x39\x31\x41\x59\x26\x53\x59\xb9\x66\x52\xe6\x00\x00\x00\x01\x80\x04\x28\x08" +
			"\x00\x20\x00\x21\x9a\x68\x33\x4d\x30\xbc\x5d\xc9\x14\xe1\x42\x42\xe5\x99\x4b\x98"), []byte("disk")},
		{byXZ.Bytes()[:byXZ.Len()/2], nil}, {byGzip.Bytes()[:byGzip.Len()-1], nil},
	} {
		cache := &Cache{Dir: t.TempDir()}
		path, err := cache.ImportFile(t.Context(), write(t, filepath.Join(t.TempDir(), "os"), c.packed))
		isFile(t, path, err, c.packed)
		path, err = cache.Decompress(t.Context(), path)
		if c.want != nil {
			isFile(t, path, err, c.want)
			continue
		}
		fails(t, err, "cannot unpack it")
		if len(cache.has("*/*")) != 1 {
			t.Errorf("the cache has %q", cache.has("*/*"))
		}
	}
}
