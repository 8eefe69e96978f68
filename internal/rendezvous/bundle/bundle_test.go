package bundle

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func binaryWith(t *testing.T, end []byte) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "rendezvous")
	must(t, os.WriteFile(name, append(make([]byte, 100), end...), 0o600))
	return name
}

func TestAnUpdateKeepsTheOlderBundle(t *testing.T) {
	folder := Dir(filepath.Join(t.TempDir(), "scripts"))
	bundles := [][]byte{New([]byte("the old scripts\n")), New([]byte("the scripts of the update\n"))}
	for _, b := range bundles {
		must(t, folder.AddFromBinary(binaryWith(t, b)))
	}
	for _, b := range bundles {
		if got, err := folder.Get(Digest(b)); err != nil || !bytes.Equal(got, b) {
			t.Errorf("got %q, %v; want %q", got, err, b)
		}
	}
}

func TestADamagedBundleIsWrittenAgain(t *testing.T) {
	folder, b := Dir(t.TempDir()), New([]byte("scripts\n"))
	must(t, os.WriteFile(filepath.Join(string(folder), Digest(b)), nil, 0o600))
	if _, err := folder.Get(Digest(b)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("an empty file gives %v", err)
	}
	must(t, folder.AddFromBinary(binaryWith(t, b)))
	_, err := folder.Get(Digest(b))
	must(t, err)
}

func TestBinaryWithoutBundle(t *testing.T) {
	for _, end := range [][]byte{nil, New(make([]byte, 1000))[900:]} {
		if err := Dir(t.TempDir()).AddFromBinary(binaryWith(t, end)); !errors.Is(err, ErrNoBundle) {
			t.Errorf("got %v", err)
		}
	}
}
