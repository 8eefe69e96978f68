//go:build consumers

package plan

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"muster/test/support/consumer"
)

// TestNetworkdKeepsTheDefaultRoute: systemd-networkd sets up all addresses and routes of a card, next to the file that
// cloud-init makes.
func TestNetworkdKeepsTheDefaultRoute(t *testing.T) {
	machines, _ := planned(t, severalRoutes)
	files := networkdFiles(machines[0])
	// What cloud-init 22.2.2 of Amazon Linux 2023 writes, in its order.
	files["10-cloud-init-ens5.network"] = []byte("[Address]\nAddress=10.0.0.1/24\n\n[Match]\nName=ens5\n\n[Network]\nDHCP=no\n\n" +
		"[Route]\nGateway=10.0.0.254\n")
	const want = "10.0.0.1/24\n10.1.0.5/24\ndefault via 10.0.0.254 proto static\n10.2.0.0/16 via 10.0.0.3 proto static\n" +
		"10.3.0.0/16 via 10.1.0.3 proto static\n"
	if got := consumer.Networkd(t, "ens5", files); got != want {
		t.Errorf("the machine has\n%s, want\n%s", got, want)
	}
}

// networkManager prints what Debian's NetworkManager reads of the folder conf.d in $1. The program is only unpacked there, because an
// installed one would take over the network of this machine.
const networkManager = `set -e
cd "$1"
get() { apt-get -qq download network-manager libndp0; }
get || { apt-get -qq update && get; }
for package in *.deb; do dpkg -x "$package" root; done
: >empty
export LD_LIBRARY_PATH=$PWD/root/usr/lib/$(uname -m)-linux-gnu:$PWD/root/lib/$(uname -m)-linux-gnu
root/usr/sbin/NetworkManager --config "$PWD/empty" --config-dir "$PWD/conf.d" --print-config`

// TestNetworkManagerReadsAll: NetworkManager leaves the interfaces of the pod network alone, and those that the profile names.
func TestNetworkManagerReadsAll(t *testing.T) {
	machines, _ := planned(t, strings.Replace(small, "debian12-containerd", "el9-containerd", 1)+"  cni: {calico: {}}\n")
	folder := t.TempDir()
	must(t, os.Mkdir(filepath.Join(folder, "conf.d"), 0o755))
	for _, f := range machines[0].Config.Files {
		if name, is := strings.CutPrefix(f.Path, "/etc/NetworkManager/conf.d/"); is {
			must(t, os.WriteFile(filepath.Join(folder, "conf.d", name), f.Contents, 0o644))
		}
	}
	out, err := exec.Command("bash", "-c", networkManager, "nm", folder).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	_, list, _ := strings.Cut(string(out), "\nunmanaged-devices=")
	list, _, _ = strings.Cut(list, "\n")
	for _, name := range []string{"cni0", "flannel*", "veth*", "cali*", "vxlan.calico"} {
		if !strings.Contains(list, "interface-name:"+name) {
			t.Errorf("NetworkManager takes %s for its own: it leaves alone only %s", name, list)
		}
	}
}
