//go:build consumers

package generate

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"

	"muster/test/support/consumer"
)

// The image has the order of Debian's: the root is the first partition, and lies behind the others.
const tinyImage = `cd "$1"
mkdir -p tree/etc/cloud
truncate --size=24M disk.raw
printf '%s\n' 'label: gpt' 'start=16384,size=28672' 'start=2048,size=6144' 'start=8192,size=8192' | sfdisk --quiet disk.raw
mke2fs -q -F -t ext4 -E offset=8388608 -d tree disk.raw 14M
gzip -1 disk.raw`

// cutPower ends the script before its Nth command, and plays what would restart this computer.
const cutPower = `systemctl() { echo "systemctl $*"; }
commands=0
trap '((++commands != CUT)) || kill -KILL $$' DEBUG
`

// The script of out/pxe that installs Debian loses power before each of its commands in turn, on a loop device. A disk
// that is not blank then would never ask the network again, so it has to be whole.
func TestNetInstallerSurvivesPowerCuts(t *testing.T) {
	dir := t.TempDir()
	program(t, nil, "bash", "-euc", tinyImage, "bash", dir)
	server := httptest.NewServer(http.StripPrefix("/assets/debian12", http.FileServer(http.Dir(dir))))
	defer server.Close()
	program(t, nil, "truncate", "--size=64M", dir+"/disk")
	disk := strings.TrimSpace(program(t, nil, "losetup", "--find", "--show", dir+"/disk"))
	defer program(t, nil, "losetup", "--detach", disk)

	tree, _ := generated(t, strings.Replace(fmt.Sprintf(metal, server.URL), "/dev/vda", disk, 1), nil)
	root := t.TempDir()
	consumer.CloudInitApply(t, tree["pxe/nodes/cp1/user-data"], root)
	script, err := os.ReadFile(root + "/usr/local/lib/muster/install.sh")
	if err != nil {
		t.Fatal(err)
	}
	here := strings.NewReplacer("/etc/muster", root+"/etc/muster", "/run", dir)
	write(t, dir+"/install.sh", []byte(cutPower+here.Replace(string(script))))
	install := func(cut int) string {
		cmd := exec.Command("unshare", "--mount", "--propagation", "private", "bash", dir+"/install.sh")
		cmd.Env = append(os.Environ(), fmt.Sprint("CUT=", cut), "TMPDIR="+dir)
		out, _ := cmd.CombinedOutput() // it says how it ended
		return string(out)
	}

	cut := 1
	for ; program(t, nil, "wipefs", disk) == ""; cut++ {
		out := install(cut)
		if cut > 50 {
			t.Fatalf("the disk stays blank:\n%s", out)
		}
	}
	seed := program(t, nil, "debugfs", "-R", "cat /var/lib/cloud/seed/nocloud/user-data", disk+"?offset=8388608")
	if seed != string(tree["nodes/cp1/user-data"]) {
		t.Errorf("after cut %d the disk is not blank, and has %d bytes of user-data", cut-1, len(seed))
	}
	program(t, nil, "bash", "-c", `cmp --bytes=8M <(zcat "$1") "$2"`, "bash", dir+"/disk.raw.gz", disk)
	if out := install(0); !strings.Contains(out, "is not blank, nothing was written") {
		t.Errorf("an installed disk: %s", out)
	}
	program(t, nil, "wipefs", "--all", "--force", disk)
	if out := install(0); !strings.HasSuffix(out, "systemctl --no-block reboot\n") {
		t.Errorf("a disk that was freed: %s", out)
	}
}
