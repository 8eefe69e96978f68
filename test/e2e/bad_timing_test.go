//go:build e2e

package e2e

import (
	"os"
	"strings"
	"testing"
	"time"
)

// A worker loses its power after cloud-init has recorded the machine, and before it has written the network's files. Then two
// workers wait five minutes for the control plane, which loses its power while Helm installs a chart. A third worker is added to
// the spec when no join token is left. Three machines get labels that their kubelets may not set.
func TestDebian12_BadTiming(t *testing.T) {
	c := clusterOf(t, withAddons(t, readSpec(t, debian)))
	c.shortenFirstToken()
	c.edit("name: k8s-master, ", "name: k8s-master, labels: {topology.kubernetes.io/rack: r1}, ")
	c.edit("name: k8s-node1, ", `name: k8s-node1, labels: {node-role.kubernetes.io/storage: "", topology.kubernetes.io/rack: r1}, `)

	c.cutBeforeNetwork(c.machine("k8s-node1"))
	c.boot("k8s-node2")
	c.waitAlone("k8s-node1", "k8s-node2")
	c.cutDuringHelm("k8s-master")
	c.boot("k8s-master")
	c.ready(three...)
	c.hasAddons()

	c.addWhenTokensAreGone(strings.Replace(thirdWorker, "role:", "labels: {topology.kubernetes.io/rack: r2}, role:", 1))
	c.boot("k8s-node3")
	c.ready(fourNodes...)
	c.hasLabels()
	c.noTokens()
	c.oneInit()
	c.nginx(1)
	c.table()
}

// cutBeforeNetwork tries with blank disks until it has hit the moment, and waits until the machine repairs itself.
func (c *cluster) cutBeforeNetwork(m *machine) {
	t := c.t
	t.Helper()
	for tries := 1; ; tries++ {
		m.boot(t)
		for end := time.Now().Add(patience); !m.has("var/lib/cloud/data/instance-id"); time.Sleep(100 * time.Microsecond) {
			if time.Now().After(end) {
				t.Fatal("cloud-init does not record the machine")
			}
		}
		m.cut(t)
		if !m.has("etc/systemd/network/10-cloud-init-host0.network") {
			break
		}
		if tries == 20 {
			t.Fatal("the power never went before the network's files were written")
		}
		m.wipe(t)
	}
	m.boot(t)
	c.wait(patience, m.name+" has to start again", func() string {
		return m.hasSaid("this machine has no network of its own: starting again")
	})
}

// waitAlone leaves workers without a control plane for as long as kubeadm's discovery and the scripts' own waits last.
func (c *cluster) waitAlone(names ...string) {
	c.t.Helper()
	for _, name := range names {
		c.wait(patience, name+" waits", func() string { return c.machine(name).hasSaid("waiting for the rendezvous") })
	}
	time.Sleep(5 * time.Minute)
}

func (c *cluster) cutDuringHelm(name string) {
	c.t.Helper()
	c.bootUntil(name, func(m *machine) bool { return m.has("var/lib/muster/home") })
	if c.machine(name).has("var/lib/muster/addons.done") {
		c.t.Error("the add-ons were installed before the cut: it shows nothing")
	}
}

// shortenFirstToken lets the token of kubeadm init expire after a minute.
func (c *cluster) shortenFirstToken() {
	c.t.Helper()
	c.edit("    proxy: ", "    bootstrapToken: {ttl: 1m}\n    proxy: ")
}

// addWhenTokensAreGone adds a node to the spec when all tokens are deleted, and that of kubeadm init has expired too.
func (c *cluster) addWhenTokensAreGone(line string) {
	c.t.Helper()
	c.noTokens()
	founded, err := os.Stat(c.machine("k8s-master").path("var/lib/muster/init.done"))
	must(c.t, err)
	time.Sleep(time.Until(founded.ModTime().Add(time.Minute)))
	c.edit("  nodes:\n", "  nodes:\n"+line) // in front, because the order of the nodes must not matter
}

func (c *cluster) hasLabels() {
	c.t.Helper()
	const want = "k8s-master r1\nk8s-node1 r1\nk8s-node2 \nk8s-node3 r2\n"
	got := c.mustKubectl("get", "nodes", "-o",
		`jsonpath={range .items[*]}{.metadata.name} {.metadata.labels.topology\.kubernetes\.io/rack}{"\n"}{end}`)
	if got != want {
		c.t.Errorf("the racks are\n%s, want\n%s", got, want)
	}
	if storage := c.mustKubectl("get", "nodes", "-l", "node-role.kubernetes.io/storage", "-o", "name"); storage != "node/k8s-node1\n" {
		c.t.Errorf("the role storage is of %q", storage)
	}
}
