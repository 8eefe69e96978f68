package outdir

import (
	"os"
	"path/filepath"
	"testing"

	"muster/internal/base/durable"
)

func TestFolderInThePlaceOfAnOldFileStays(t *testing.T) {
	out := filepath.Join(t.TempDir(), "out")
	mustWrite(t, out, text("a", "A"), text("b", "B"))
	must(t, os.Remove(filepath.Join(out, "b")))
	must(t, os.Mkdir(filepath.Join(out, "b"), 0o700))
	mustWrite(t, out, text("a", "A2"))
	wantSame(t, "b is a folder", true, lstat(t, filepath.Join(out, "b")).IsDir())
}

// The first release moved the old tree aside while it wrote.
func TestTreeThatWasMovedAsideComesBackOnlyToAFreePlace(t *testing.T) {
	base := t.TempDir()
	out, aside := filepath.Join(base, "out"), filepath.Join(base, ".out.muster-old")
	mustWrite(t, aside, text("a", "old"))
	put(t, filepath.Join(base, ".out.muster-lock"), "")
	held, err := durable.Lock(filepath.Join(base, ".out.muster-lock"))
	must(t, err)
	_, err = Read(out)
	wantError(t, err, "another run is writing it")
	held.Close()

	must(t, os.Mkdir(out, 0o700))
	mustWrite(t, out, text("a", "new"))
	wantSame(t, "the old tree", `-rw------- "old"`, snapshot(t, aside)["a"])
}
