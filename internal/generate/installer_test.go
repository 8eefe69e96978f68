package generate

import (
	"fmt"
	"strings"
	"testing"

	"muster/internal/render"
)

// The system that installs a machine has that machine's boot config, with its credential. Only root may read that copy.
func TestInstallerKeepsTheBootConfigSecret(t *testing.T) {
	tree, _ := generated(t, fmt.Sprintf(metal, "http://192.0.2.1:8080"), nil)
	for name, format := range map[string]string{"cp1": render.CloudInit, "flat1": render.Ignition} {
		var served render.Document
		for _, file := range []string{render.UserData, render.MetaData, render.IgnitionConfig} {
			served.Files = append(served.Files, render.File{Name: file, Data: tree["pxe/nodes/"+name+"/"+file]})
		}
		installer, err := render.ReadBack(format, served)
		if err != nil {
			t.Fatal(err)
		}
		copies := 0
		for _, f := range installer.Files {
			if !strings.HasPrefix(f.Path, "/etc/muster/install/") {
				continue
			}
			copies++
			if f.Mode != 0o600 || f.Owner != "root" {
				t.Errorf("%s: %s has mode %04o and belongs to %s", name, f.Path, f.Mode, f.Owner)
			}
		}
		if copies == 0 {
			t.Errorf("the installer of %s has no boot config", name)
		}
	}
}
