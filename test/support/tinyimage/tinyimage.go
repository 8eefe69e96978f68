// Package tinyimage makes disk images of some MiB in the layouts of cloud images, with sfdisk, mkfs.vfat and mtools.
package tinyimage

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// StartedByBIOS is what the code in the MBR prints on the serial port, before it halts.
const StartedByBIOS = "the tiny image has started by BIOS"

// bootCode prints the text at 0x7c60.
const bootCode = "\x31\xc0\x8e\xd8\xbe\x60\x7c\xba\xf8\x03\xfc\xac\x84\xc0\x74\x03\xee\xeb\xf8\xfa\xf4\xeb\xfc"

// Image describes one.
type Image struct {
	// RootLast numbers the partitions 1, 2, 3, as AlmaLinux does. Otherwise they are 14, 15, 1, as Debian's are.
	RootLast bool
	BIOS     bool
	// FAT is 12, which it is by default, 16 or 32.
	FAT int
	// ESP has the files of the EFI system partition by their paths.
	ESP map[string][]byte
	// Root are the first bytes of the root partition, which has RootMiB or 1 MiB.
	Root    []byte
	RootMiB int
}

// Run runs a program, and fails the test if that fails.
func Run(t testing.TB, command ...string) string {
	t.Helper()
	out, err := exec.Command(command[0], command[1:]...).CombinedOutput()
	if err != nil {
		t.Fatalf("%q: %v (make test-deps installs the programs)\n%s", command, err, out)
	}
	return string(out)
}

// Sparse makes a file of zeros.
func Sparse(t testing.TB, size int64) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "disk.raw")
	Run(t, "truncate", "-s", fmt.Sprint(size), path)
	return path
}

// fats has, for each width of a FAT, a size and a cluster with which mkfs.vfat makes it.
var fats = map[int]struct {
	mib               int
	sectorsPerCluster string
}{12: {5, "8"}, 16: {9, "2"}, 32: {34, "1"}}

// Patch writes into a file.
func Patch(t testing.TB, path string, at int64, data []byte) {
	t.Helper()
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	_, err = file.WriteAt(data, at)
	if err := cmp.Or(err, file.Close()); err != nil {
		t.Fatal(err)
	}
}

// Write returns the path of the raw image.
func (i Image) Write(t testing.TB) string {
	t.Helper()
	bits := cmp.Or(i.FAT, 12)
	esp := fats[bits].mib
	root := cmp.Or(i.RootMiB, 1)
	path := Sparse(t, int64(2+esp+root+1)<<20)
	n := []int{14, 15, 1}
	if i.RootLast {
		n = []int{1, 2, 3}
	}
	Run(t, "sh", "-c", `printf %s "$1" | sfdisk --quiet --no-reread --no-tell-kernel "$0"`, path, fmt.Sprintf(`label: gpt
%d: start=1MiB, size=1MiB, type=21686148-6449-6E6F-744E-656564454649
%d: start=2MiB, size=%dMiB, type=uefi
%d: start=%dMiB, size=%dMiB, type=linux
`, n[0], n[1], esp, n[2], 2+esp, root))
	Run(t, "mkfs.vfat", "-F", fmt.Sprint(bits), "-s", fats[bits].sectorsPerCluster, "--offset", "4096", path, fmt.Sprint(esp<<10))
	tree := t.TempDir()
	for name, data := range i.ESP {
		name = filepath.Join(tree, name)
		if err := cmp.Or(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, data, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if tops, _ := filepath.Glob(tree + "/*"); len(tops) > 0 {
		Run(t, append(append([]string{"mcopy", "-s", "-i", path + "@@2M"}, tops...), "::")...)
	}
	if i.BIOS {
		Patch(t, path, 0, []byte(bootCode))
		Patch(t, path, 0x60, []byte(StartedByBIOS+"\r\n"))
	}
	Patch(t, path, int64(2+esp)<<20, i.Root)
	return path
}
