//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const keepalived23Profile = "./debian13-keepalived.yaml"

var withKeepalived23 = func() system {
	s := debianWith(shapes + "/keepalived")
	s.layers = append(s.layers, shapes+"/root")
	return s
}()

// Three control planes with Debian 13 and keepalived 2.3 become a cluster through a virtual IP. The first one that
// starts takes the VIP, and is too slow to found the cluster, so the VIP has to go to the founder. Then the API server
// of the VIP's holder ends, and the VIP leaves that machine. The founder has containerd 2.
func TestKeepalived_VirtualIP(t *testing.T) {
	besideSpec(t, keepalived23Profile, `extends: debian13-containerd
name: debian13-keepalived
description: Debian 13 with keepalived
`)
	example := readSpec(t, "virtual-ip.yaml")
	c := clusterOf(t, strings.Replace(example, keepalivedProfile, keepalived23Profile, 1))
	planes := []string{"cp1", "cp2", "cp3"}

	// With the highest priority, cp1 gives the VIP up only if its check fails.
	slow := c.machine("cp1")
	release := slow.holdBootstrap(t)
	c.boot("cp1")
	c.wait(patience, "the first machine takes the VIP", func() string {
		if len(c.holders()) == 0 {
			return "it has not"
		}
		return ""
	})
	c.system.layers = append([]string{build + "/debian13/containerd2"}, c.system.layers...)
	c.boot("cp2", "cp3")
	c.wait(patience, "a control plane founds the cluster", func() string {
		if len(c.initialised()) == 0 {
			return "none has"
		}
		return ""
	})
	founder := c.initialised()[0]
	if founder == slow.name || hasAddress(slow.firstProcess(), virtualIP) {
		t.Fatalf("%s has founded the cluster, and the VIP is with %v", founder, c.holders())
	}
	t.Logf("%s had the VIP first, %s has founded the cluster, and the VIP is with %v", slow.name, founder, c.holders())
	release()
	c.ready(planes...)
	c.oneInit()
	c.noWarnings()
	c.says(c.mustKubectl("get", "node", founder, "-o", "jsonpath={.status.nodeInfo.containerRuntimeVersion}"), `^containerd://2\.`)

	// Without its manifest the kubelet does not start the API server again.
	holder := c.settled(planes)
	must(t, os.Remove(holder.path("etc/kubernetes/manifests/kube-apiserver.yaml")))
	holder.killProgram(t, "kube-apiserver")
	c.wait(time.Minute, "the VIP leaves "+holder.name, func() string {
		holders := c.holders()
		if len(holders) != 1 || holders[0] == holder.name || answering(virtualIP, planes) != holders[0] {
			return "it is with " + strings.Join(holders, " and ")
		}
		return ""
	})
	t.Logf("the API server of %s has ended, and %v answers at the VIP", holder.name, c.holders())

	holder.writeJournal(t)
	journal, err := os.ReadFile(filepath.Join(holder.kept, "journal.txt"))
	must(t, err)
	for _, want := range []string{"Starting Keepalived v2.3.", "VRRP_Script(api) failed"} {
		if !strings.Contains(string(journal), want) {
			t.Errorf("the journal of %s does not say %q", holder.name, want)
		}
	}
}

// holdBootstrap lets a blank machine stop between its preparation and kubeadm, until release is called.
func (m *machine) holdBootstrap(t testing.TB) (release func()) {
	t.Helper()
	m.mountDisk(t)
	dropIn := m.path("etc/systemd/system/muster-bootstrap.service.d/hold.conf")
	must(t, os.MkdirAll(filepath.Dir(dropIn), 0o755))
	must(t, os.WriteFile(dropIn, []byte("[Service]\nExecStartPre=sh -c 'until [ -e /etc/released ]; do sleep 1; done'\n"), 0o644))
	return func() { must(t, os.WriteFile(m.path("etc/released"), nil, 0o644)) }
}

// holders returns the machines that have the VIP.
func (c *cluster) holders() (names []string) {
	for _, m := range c.machines {
		if hasAddress(m.firstProcess(), virtualIP) {
			names = append(names, m.name)
		}
	}
	return names
}
