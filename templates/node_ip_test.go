//go:build consumers

package templates

import (
	"strings"
	"testing"
)

const (
	defaultRoute = publicNIC + "ip link set veth0 up; ip route add default via 172.31.1.1 dev eth0 onlink\n"
	privateNIC   = "ip link add eth1 up type veth; ip link set veth1 up\n"
	flagsFile    = "var/lib/kubelet/kubeadm-flags.env"
	kubeadmFlags = "KUBELET_KUBEADM_ARGS=\"--v=2\"\n"
)

func privateAddress(address string) string {
	return defaultRoute + privateNIC + "ip address add " + address + "/24 dev eth1\n"
}

// startsKubeletWith boots the machine with a network, runs the command of the kubelet's drop-in, and checks the flags.
func (m *machine) startsKubeletWith(network, want string) {
	m.t.Helper()
	_, command, _ := strings.Cut(m.read("etc/systemd/system/kubelet.service.d/13-muster-node-ip.conf"), "ExecStartPre=-")
	out, err := m.run([]string{"MUSTER_WAIT=30"}, "/bin/bash", "-ec", network+command)
	if got := m.read(flagsFile); err != nil || got != "KUBELET_KUBEADM_ARGS=\""+want+"\"\n" {
		m.t.Errorf("got %q, %v, want %s, with\n%s%s", got, err, want, network, out)
	}
}

func nodeIPMachine(t *testing.T, flags string) *machine {
	m := newMachine(t, []string{"bootstrap/node-ip"}, "")
	m.mustRun("bootstrap")
	m.write(flagsFile, flags, 0o644)
	return m
}

func TestNodeIPFollowsTheRouteToControlPlanes(t *testing.T) {
	t.Parallel()
	m := nodeIPMachine(t, kubeadmFlags)
	m.startsKubeletWith(privateAddress("10.0.0.50"), "--node-ip=10.0.0.50 --v=2")
	m.startsKubeletWith(privateAddress("10.0.0.49")+"ip address add 10.0.0.50/24 dev eth1\n", "--node-ip=10.0.0.50 --v=2")
	m.startsKubeletWith(privateAddress("10.0.0.5"), "--node-ip=10.0.0.5 --v=2")

	// The private NIC gets its lease late, or never.
	m.startsKubeletWith(defaultRoute+privateNIC+"{ sleep 0.5; ip address add 10.0.0.6/24 dev eth1; } &\n", "--node-ip=10.0.0.6 --v=2")
	m.startsKubeletWith(defaultRoute, "--node-ip=10.0.0.6 --v=2")

	m.write(flagsFile, kubeadmFlags, 0o644) // as after kubeadm upgrade
	m.startsKubeletWith(privateAddress("10.0.0.6"), "--node-ip=10.0.0.6 --v=2")
}

func TestNodeIPOfTheUserStays(t *testing.T) {
	t.Parallel()
	m := nodeIPMachine(t, "KUBELET_KUBEADM_ARGS=\"--node-ip=10.0.0.55\"\n")
	m.startsKubeletWith(privateAddress("10.0.0.5"), "--node-ip=10.0.0.55")
	m.startsKubeletWith(privateAddress("10.0.0.6"), "--node-ip=10.0.0.55")
}

func TestNodeIPWithOneAddress(t *testing.T) {
	t.Parallel()
	m := nodeIPMachine(t, kubeadmFlags)
	m.startsKubeletWith(defaultRoute, "--v=2")
	m.startsKubeletWith(defaultRoute+"ip link add cni0 up type veth; ip address add 10.244.1.1/24 dev cni0\n", "--v=2")

	// Without a default route the kubelet finds no address, or a public IPv6 address.
	nodeIPMachine(t, kubeadmFlags).startsKubeletWith(publicNIC+"ip route add 10.0.0.0/24 dev eth0\n", "--node-ip=203.0.113.7 --v=2")
}
