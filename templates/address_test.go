//go:build consumers

package templates

import (
	"strings"
	"testing"
)

const (
	// The kubelet's flags, as kubeadm's v1beta3 and v1beta4 have them.
	flagsAsMap  = "    node-ip: \"10.0.1.10\"\n    node-labels: site=10.9.9.9\n"
	flagsAsList = "    - name: cluster-dns\n      value: 10.9.9.9\n    - name: node-ip\n      value: \"10.0.1.10,fd00::10\"\n"

	publicNIC    = "ip link add eth0 up type veth; ip address add 203.0.113.7/32 dev eth0\n"
	lacksAddress = "this machine does not have its IP address 10.0.1.10. It has: 203.0.113.7/32 on eth0"
	runBootstrap = "\nexec /bin/bash " + runner + " bootstrap"
)

func addressMachine(t *testing.T, role, flags string) *machine {
	m := newMachine(t, []string{"bootstrap/address"}, "KUBEADM_JOIN=/etc/muster/kubeadm-join.yaml ROLE="+role+"\n")
	m.write("etc/muster/kubeadm-join.yaml", "nodeRegistration:\n  kubeletExtraArgs:\n"+flags, 0o600)
	return m
}

func TestAddressIsPresent(t *testing.T) {
	t.Parallel()
	for _, setup := range []string{
		"ip address add 10.0.1.10/24 dev eth0", "ip address add 10.0.1.10/32 dev lo", "ip route add local 10.0.1.0/24 dev eth0",
	} {
		for _, flags := range []string{flagsAsMap, flagsAsList} {
			out := addressMachine(t, "control-plane", flags).mustShell(publicNIC + setup + runBootstrap)
			if !strings.Contains(out, "nothing to do") {
				t.Errorf("%s:\n%s", setup, out)
			}
		}
	}
}

// Another address of the same subnet does not count.
func TestControlPlaneWaitsForItsAddress(t *testing.T) {
	t.Parallel()
	m := addressMachine(t, "control-plane", flagsAsList)
	p := m.start(nil, "/bin/bash", "-ec", publicNIC+"ip address add 10.0.1.100/24 dev eth0\n"+
		"{ until [[ -e /standin/lease ]]; do sleep 0.1; done; ip address add 10.0.1.10/24 dev eth0; } &"+runBootstrap)
	p.waitFor(t, lacksAddress+", 10.0.1.100/24 on eth0\n", "what to do: check the NIC", "FAILED at try 4")
	m.outside("lease", "")
	if out, err := p.wait(); err != nil || strings.Contains(out, "Joining anyway") {
		t.Errorf("%v\n%s", err, out)
	}
}

// These machines join without their address, as behind a 1:1 NAT. They do not wait again after a reboot.
func TestMachinesThatJoinWithoutTheirAddress(t *testing.T) {
	t.Parallel()
	for role, setup := range map[string]string{"worker": "", "control-plane": "echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind"} {
		m := addressMachine(t, role, flagsAsMap)
		out, err := m.run(nil, "/bin/bash", "-ec", publicNIC+setup+runBootstrap)
		if err != nil || !strings.Contains(out, "| "+lacksAddress) || !strings.Contains(out, "warning: "+lacksAddress) {
			t.Errorf("%s: %v\n%s", role, err, out)
		}
		m.mustRun("bootstrap")
	}
}
