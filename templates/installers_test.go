//go:build consumers

package templates

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// All installers share the test for a blank disk. It runs here in the check of the static files, because this package
// has a disk whose reads fail.
func TestInstallersNeedAReadableBlankDisk(t *testing.T) {
	t.Parallel()
	check, err := os.ReadFile("../internal/generate/netboot/check-disk.sh")
	must(t, err)
	const failsAlways = ": >failing"
	const failsForBlkid = `blkid() { : >failing; command blkid "$@"; set -- $?; rm failing; return "$1"; }`
	for _, c := range []struct{ name, prepare, fault, refusal string }{
		{"blank", "true", "", ""},
		{"blank, but unreadable", "true", failsAlways, "cannot be read at 0 MiB"},
		{"unreadable data", withData, failsAlways, "cannot be read at 0 MiB"},
		{"unreadable only while blkid runs", withData, failsForBlkid, "it has data without a signature"},
	} {
		t.Run(c.name, func(t *testing.T) {
			root := t.TempDir()
			disk := newFlakyDisk(t, newImage(t, c.prepare), filepath.Join(root, "failing"))
			t.Cleanup(func() { shell(t, `losetup --detach "$0"`, disk.device) })
			shell(t, `cd "$0" && mkdir -p etc/muster run`, root)
			must(t, os.WriteFile(root+"/etc/muster/check-disk.conf", []byte("wanted="+disk.device+"\n"+c.fault+"\n"), 0o600))
			command := exec.Command("bash", "-c", DiskFunctionsScript()+string(check))
			command.Dir = root
			command.Env = append(command.Environ(), "MUSTER_ROOT="+root)
			out, err := command.CombinedOutput()
			isRefused := c.refusal != ""
			if (err != nil) != isRefused || (disk.failed.Load() > 0) != isRefused || !strings.Contains(string(out), c.refusal) {
				t.Errorf("%d reads failed, and the check returned %v: %s", disk.failed.Load(), err, out)
			}
		})
	}
}
