package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// libvirtHost plays a fresh host, whose network is not started. The site has the image $IMAGE, and the digest of $SIGNED.
const libvirtHost = `
sudo() { "$@"; }
curl() {
  case $2 in
  */SHA512SUMS) echo "$(echo "$SIGNED" | sha512sum | cut -d' ' -f1)  $image" ;;
  *) echo "$IMAGE" >"${2##*/}" ;;
  esac
}
virsh() {
  case $1 in
  net-list) cat started ;;
  net-start) echo "$2" >started ;;
  net-update) echo "$5" >>reserved ;;
  net-dumpxml) cat reserved ;;
  esac
}
qemu-img() { test -e "$2"; }
virt-install() { grep -qx default started && echo "$2" >>defined; }
touch started reserved defined
for name in k8s-master k8s-node1 k8s-node2; do mkdir -p images out/nodes/$name && touch out/nodes/$name/seed.iso; done
`

// TestLibvirtCommands runs the page's commands with stand-ins: a damaged download makes no machine, and a second run,
// with a newer image, changes none.
func TestLibvirtCommands(t *testing.T) {
	folder := t.TempDir()
	commands := commandsOf(t, "boot/virtual-machines.md", "3. Boot the machines")[0]
	commands = strings.ReplaceAll(commands, "/var/lib/libvirt/images", "images")
	run := func(image, signed string) (machines, addresses int, out []byte) {
		shell := exec.Command("bash", "-c", libvirtHost+commands)
		shell.Dir, shell.Env = folder, append(os.Environ(), "IMAGE="+image, "SIGNED="+signed)
		out, err := shell.CombinedOutput()
		if (err == nil) != (image == signed) {
			t.Fatalf("with the image %q and the digest of %q: %v\n%s", image, signed, err, out)
		}
		lines := func(name string) int {
			text, err := os.ReadFile(filepath.Join(folder, name))
			if err != nil {
				t.Fatal(err)
			}
			return strings.Count(string(text), "\n")
		}
		return lines("defined"), lines("reserved"), out
	}
	if machines, _, out := run("cut off", "first"); machines != 0 {
		t.Fatalf("%d machines were made of a damaged image:\n%s", machines, out)
	}
	for _, image := range []string{"first", "second"} {
		if machines, addresses, out := run(image, image); machines != 3 || addresses != 3 {
			t.Errorf("after the %s run there are %d machines and %d reserved addresses:\n%s", image, machines, addresses, out)
		}
		if disk, err := os.ReadFile(filepath.Join(folder, "images/k8s-node1.qcow2")); string(disk) != "first\n" {
			t.Errorf("after the %s run the disk has %q (%v)", image, disk, err)
		}
	}
}
