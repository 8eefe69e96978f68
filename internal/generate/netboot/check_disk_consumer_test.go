//go:build consumers

package netboot

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"muster/test/support/tinyimage"
)

// The real blkid looks at the files of a folder, which stand for the machine's disks.
func TestCheckBeforeTheInstallerOfOutPXE(t *testing.T) {
	for _, c := range []struct{ name, prepare, settings, want string }{
		{"nothing in the way", "mkswap -q -L data sdb", "wanted=sda mounts=(sdb sdaa by-id-b-part1)", ""},
		{"a mount by its ID", "", "wanted=sda mounts=(by-id-a)", "the spec mounts sda as by-id-a"},
		{"a mount of a partition", "", "wanted=sda mounts=(by-id-a-part2)", "the spec mounts"},
		{"a mount by the kernel's name", "", "wanted=by-id-a mounts=(sda1)", "the spec mounts"},
		{"a partition of NVMe", "", "wanted=nvme0n1 mounts=(nvme0n1p1)", "the spec mounts"},
		{"another namespace", "", "wanted=nvme0n1 mounts=(nvme0n12)", ""},
		{"a label on another disk", "mkswap -q -L boot sdb", "wanted=sda", "sdb has the label boot"},
		{"a label on the disk itself", "mkswap -q -L boot sda", "wanted=by-id-a", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			root := t.TempDir()
			tinyimage.Run(t, "sh", "-ec", `cd "$0"; mkdir -p etc/muster; truncate -s 1M sda sdb; ln -s sda by-id-a; `+c.prepare, root)
			conf := fmt.Sprintf("%s labels=(root boot)\nblkid() { command blkid \"$@\" \"$PWD\"/sd?; }\n", c.settings)
			if err := os.WriteFile(root+"/etc/muster/check-disk.conf", []byte(conf), 0o600); err != nil {
				t.Fatal(err)
			}
			command := exec.Command("bash", "-c", diskCheckScript)
			command.Dir = root
			command.Env = append(command.Environ(), "MUSTER_ROOT="+root)
			out, err := command.CombinedOutput()
			if (err != nil) != (c.want != "") || !strings.Contains(string(out), c.want) {
				t.Errorf("got %v: %s", err, out)
			}
		})
	}
}
