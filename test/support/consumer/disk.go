package consumer

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Disk is a file system on a device of its own, for as long as the test runs. Folder is where it is mounted.
type Disk struct {
	Folder string
	image  string
}

// NewDisk makes an empty ext4. The file system writes its journal as late as possible, so a cut loses everything that
// was not synced.
func NewDisk(tb testing.TB) Disk {
	tb.Helper()
	needRoot(tb)
	image := filepath.Join(tempDir(tb, ""), "image")
	succeed(tb, "truncate", "--size=1G", image)
	succeed(tb, "mkfs.ext4", "-q", "-F", image)
	return mount(tb, image)
}

// Cut returns what the disk would hold if the power were lost now.
func (d Disk) Cut(tb testing.TB) Disk {
	tb.Helper()
	image := filepath.Join(tempDir(tb, ""), "image")
	succeed(tb, "cp", "--sparse=always", d.image, image)
	return mount(tb, image)
}

func mount(tb testing.TB, image string) Disk {
	tb.Helper()
	folder := filepath.Join(filepath.Dir(image), "disk")
	mustDo(tb, os.Mkdir(folder, 0o755))
	succeed(tb, "mount", "-o", "loop,commit=300", image, folder)
	tb.Cleanup(func() { succeed(tb, "umount", folder) })
	return Disk{Folder: folder, image: image}
}

func succeed(tb testing.TB, name string, args ...string) {
	tb.Helper()
	if out, err := exec.Command(installed(tb, name), args...).CombinedOutput(); err != nil {
		tb.Fatalf("%s %v: %v\n%s", name, args, err, out)
	}
}
