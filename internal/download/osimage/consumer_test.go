//go:build consumers

package osimage

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"muster/internal/download"
)

func TestImagesOfQEMU(t *testing.T) {
	folder := t.TempDir()
	for _, c := range []struct{ file, create, refusal string }{
		{"new", "-f qcow2", ""},
		{"old", "-f qcow2 -o compat=0.10", ""},
		{"overlay", "-f qcow2 -b new -F qcow2", "has a backing file"},
		{"external", "-f qcow2 -o data_file=data", "has a backing file"},
		{"encrypted", "-f qcow2 --object secret,id=s,data=test-only -o encrypt.format=aes,encrypt.key-secret=s", "is encrypted"},
		{"vmdk", "-f vmdk", "its format is VMDK"},
		{"vhdx", "-f vhdx", "its format is VHDX"},
		{"vhd", "-f vpc", "its format is VHD,"},
		{"vdi", "-f vdi", "its format is VDI"},
	} {
		create := exec.Command("qemu-img", strings.Fields("create "+c.create+" "+c.file+" 3G")...)
		create.Dir = folder
		if out, err := create.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v: %s (make test-deps installs it)", create, err, out)
		}
		got, err := Get(t.Context(), &download.Cache{Dir: t.TempDir()}, nil, "amd64", filepath.Join(folder, c.file))
		if (c.refusal == "" && (err != nil || got != Image{got.Path, QCOW2, c.file, 3 << 30})) ||
			(c.refusal != "" && (err == nil || !strings.Contains(err.Error(), c.refusal))) {
			t.Errorf("%s: %+v, %v", c.file, got, err)
		}
	}
}
