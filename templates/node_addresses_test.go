//go:build consumers

package templates

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// withCards runs the commands $1 in a network with two cards, then the script $0 with the further arguments, and prints the kubelet's
// flags. lan0 leads to the control plane 10.0.0.1. Its cable ends at the card other.
const withCards = `set -e
mount -t tmpfs tmpfs /var/lib && mkdir /var/lib/kubelet
flags=/var/lib/kubelet/kubeadm-flags.env
echo 'KUBELET_KUBEADM_ARGS="--node-ip=10.0.0.9 --v=2"' >$flags
ip link add lan0 type veth peer name other
ip link add lan1 type veth peer name other1
for card in lan0 other lan1 other1; do ip link set $card up; done
ip address add 10.0.0.5/24 dev lan0
ip address add 10.9.0.5/24 dev lan1
ip address add fd99::5/64 dev lan1 nodad
eval "$1"
bash "$0" "${@:2}" || echo failed
cat $flags`

// TestNodeAddressesWithNetworkManager: on a machine that forwards packets, the script makes NetworkManager follow a router, and changes
// nothing if the machine has its default route. The sections for IPv6 are those that cloud-init and the Ignition encoder write.
func TestNodeAddressesWithNetworkManager(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	must(t, os.WriteFile(filepath.Join(folder, "node-addresses.sh"), NodeAddressesScript(), 0o755))
	const static = "address1=fd00::5/64\n"
	for _, c := range []struct{ ipv6, given, router, want string }{
		{"method=ignore", "", "yes", "and fd00::ff:fe00:5\nauto, default via fe80::ff:fe00:1\n"},
		{static + "method=manual", "fd00::5", "yes", "and fd00::5\nauto, default via fe80::ff:fe00:1\n"},
		{static + "method=auto", "fd00::5", "no", "and fd00::5\nauto, \n"},
		{static + "method=manual\ngateway=fe80::9", "fd00::5", "yes", "and fd00::5\nmanual, default via fe80::9\n"},
	} {
		out, err := exec.Command("bash", "testdata/network-manager.sh", folder, c.ipv6, c.given, c.router).CombinedOutput()
		if err != nil || !strings.HasSuffix(string(out), c.want) {
			t.Errorf("%q: %v\n%swant at its end\n%s", c.ipv6, err, out, c.want)
		}
	}
}

// TestNodeAddresses runs the script with the real ip.
func TestNodeAddresses(t *testing.T) {
	t.Parallel()
	script := filepath.Join(t.TempDir(), "node-addresses.sh")
	must(t, os.WriteFile(script, NodeAddressesScript(), 0o755))
	const (
		add       = "\nip address add dev lan0 "
		public    = add + "2001:db8::5/64 nodad"
		neighbour = "mount -t tmpfs tmpfs /run; ip netns add n; ip link set other netns n up\n" +
			"ip -n n address add fd00::5/64 dev other nodad"
		unchanged = `KUBELET_KUBEADM_ARGS="--node-ip=10.0.0.9 --v=2"`
		second    = "10.9.0.5/24 on lan1, fd99::5/64 on lan1"
		failed    = "\nfailed\n" + unchanged
	)
	passed := func(six string) string {
		return "and " + six + "\n" + `KUBELET_KUBEADM_ARGS=" --v=2 --node-ip=10.0.0.5,` + six + `"`
	}
	for name, c := range map[string]struct{ before, args, wait, want string }{
		"a pool's machine":        {public, "kubelet 10.0.0.1", "0", passed("2001:db8::5")},
		"private ones come first": {add + "fd00::5/64 nodad" + public, "kubelet 10.0.0.1 10.0.0.5", "0", passed("fd00::5")},
		"a deprecated one":        {add + "fd00::5/64 nodad preferred_lft 0" + public, "kubelet 10.0.0.1", "0", passed("2001:db8::5")},
		"a temporary one": {"echo 0 >/proc/sys/net/ipv6/conf/lan0/accept_dad; echo 2 >/proc/sys/net/ipv6/conf/lan0/use_tempaddr" +
			public + " mngtmpaddr; [[ $(ip -6 address show temporary) ]]", "kubelet 10.0.0.1", "0", passed("2001:db8::5")},
		"one that is still tried": {add + "fd00::5/64", "kubelet 10.0.0.1", "30", passed("fd00::5")},
		"another one than before": {add + `fd00::5/64 nodad; bash "$0" kubelet 10.0.0.1; ip address del fd00::5/64 dev lan0` + public,
			"kubelet 10.0.0.1", "0", passed("2001:db8::5")},
		"the spec's": {public, "wait 10.0.0.1 10.0.0.5 2001:db8::5", "0", "and 2001:db8::5\n" + unchanged},
		"another than the spec's": {public, "wait 10.0.0.1 10.0.0.5 fd00::5", "0",
			"that gives it. It has: 10.0.0.5/24 on lan0, 2001:db8::5/64 on lan0, " + second + failed},
		"another machine has it": {neighbour + add + "fd00::5/64",
			"wait 10.0.0.1 10.0.0.5 fd00::5", "30", "another machine has the address fd00::5" + failed},
		"no router": {"", "kubelet 10.0.0.1", "0", "the node's addresses and a static network" + failed},
		"no IPv4 address": {public, "wait 10.0.0.1 10.0.0.6", "0",
			"does not have the address 10.0.0.6. It has: 10.0.0.5/24 on lan0, 2001:db8::5/64 on lan0, " + second + failed},
	} {
		run := exec.Command("unshare", append([]string{"--net", "--mount", "bash", "-c", withCards, script, c.before},
			strings.Fields(c.args)...)...)
		run.Env = append(os.Environ(), "MUSTER_ADDRESS_WAIT="+c.wait)
		if out, err := run.CombinedOutput(); err != nil || !strings.HasSuffix(string(out), c.want+"\n") {
			t.Errorf("%s: %v\n%swant at its end\n%s", name, err, out, c.want)
		}
	}
}
