//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// debian has the tutorial's shape with a current Kubernetes.
const debian = "tutorial.yaml"

var three = []string{"k8s-master", "k8s-node1", "k8s-node2"}

// tutorial boots three machines of the tutorial's shape and checks their cluster with a pod on each worker.
func tutorial(t testing.TB, example string) *cluster {
	t.Helper()
	c := newCluster(t, example)
	c.boot(three...)
	c.ready(three...)
	c.worksWith(2)
	return c
}

// survives switches all machines of the tutorial's cluster off and on, and waits until its pods answer again.
func (c *cluster) survives(off func(*machine, testing.TB)) {
	c.t.Helper()
	c.restart(off, three...)
	c.ready(three...)
	c.nginxAnswers(2)
	c.oneInit()
}

// works checks everything in a new cluster.
func (c *cluster) works() {
	c.t.Helper()
	c.worksWith(1)
}

// worksWith is works with a pod of nginx on each of several workers.
func (c *cluster) worksWith(pods int) {
	c.t.Helper()
	c.nginx(pods)
	c.table()
	c.noTokens()
	c.oneInit()
	c.noWarnings()
	c.noRestarts()
	c.t.Logf("gen status:\n%s", c.gen("status"))
}

// thirdWorker is a line for the tutorial's spec, whose machines are then fourNodes.
const thirdWorker = "    - {name: k8s-node3, role: worker, address: 10.77.0.131}\n"

var fourNodes = []string{"k8s-master", "k8s-node1", "k8s-node2", "k8s-node3"}

// withThreeControlPlanes turns the tutorial's two workers into control planes, and adds a worker.
func withThreeControlPlanes(t testing.TB, example string) *cluster {
	t.Helper()
	c := newCluster(t, example)
	c.edit("k8s-node1, role: worker", "k8s-node1, role: control-plane")
	c.edit("k8s-node2, role: worker", "k8s-node2, role: control-plane")
	c.edit("aliases: [node2]}\n", "aliases: [node2]}\n"+thirdWorker)
	return c
}

var five = []string{"cp1", "cp2", "cp3", "w1", "w2"}

// The control plane that founded the cluster is lost. The others go on, and let a new worker in. With a
// blank disk the founder stays out until the operator lets it in again.
func TestDebian12_FounderLost(t *testing.T) {
	c := newCluster(t, "three-control-planes.yaml")
	const later = "    - {name: w2, role: worker, address: 10.77.0.22}\n"
	c.edit(later, "")
	c.edit("name: cp3, ", "name: cp3, labels: {topology.kubernetes.io/rack: r1}, ")
	c.bootInOrder("w1", "cp3", "cp2", "cp1")
	c.ready("cp1", "cp2", "cp3", "w1")
	c.oneInit()
	c.says(c.mustKubectl("get", "nodes", "-l", "topology.kubernetes.io/rack=r1", "-o", "name"), "^node/cp3\n$")
	founder := c.initialised()[0]
	c.machine(founder).cut(t)
	left := slices.DeleteFunc([]string{"cp1", "cp2", "cp3", "w1"}, func(name string) bool { return name == founder })
	c.ready(left...)
	const before = "    - {name: w1, role: worker, address: 10.77.0.21}\n"
	c.edit(before, before+later)
	c.boot("w2")
	c.ready(append(left, "w2")...)
	c.table()
	c.reinstall(founder, five...)
	if names := c.initialised(); len(names) > 0 {
		t.Errorf("%v has started a second cluster", names)
	}
}

// reinstall gives a blank disk to a machine that is off and not Ready. It waits until the machine is refused, and lets it in.
func (c *cluster) reinstall(name string, all ...string) {
	c.t.Helper()
	before := c.uidOf(name)
	m := c.machine(name)
	m.wipe(c.t)
	m.boot(c.t)
	c.staysRefused(m)
	c.gotNothing(m, name, before)
	if ready := c.mustKubectl("get", "node", name, "--no-headers"); !strings.Contains(ready, " NotReady ") {
		c.t.Fatalf("the node of a machine that is refused has to be NotReady: %s", ready)
	}
	c.t.Log(c.gen("reopen", name))
	c.ready(all...)
	if c.uidOf(name) == before {
		c.t.Fatalf("%s is Ready as the Node object of its former life", name)
	}
}

func (c *cluster) uidOf(node string) string {
	c.t.Helper()
	return c.mustKubectl("get", "node", node, "-o", "jsonpath={.metadata.uid}")
}

// refusesCopyOf boots another machine from the user-data of a worker that has joined. The worker is off meanwhile.
func (c *cluster) refusesCopyOf(name string) {
	c.t.Helper()
	before := c.uidOf(name)
	c.restart(func(worker *machine, t testing.TB) {
		worker.stop(t)
		thief := newMachine(t, c.system, "thief", worker.seed, filepath.Join(c.dir, "thief"), filepath.Join(c.kept, "thief"))
		thief.boot(t)
		c.staysRefused(thief)
		c.gotNothing(thief, name, before)
		if status := c.enrol(name, "10.77.0.130"); status != "410" {
			t.Errorf("the credential of a worker that has joined is answered with %s, not with 410", status)
		}
		thief.cut(t)
	}, name)
	c.ready(three...)
}

// enrol asks a control plane for a token with the credential in a worker's documents, and returns the HTTP status.
func (c *cluster) enrol(name, address string) string {
	c.t.Helper()
	credential := filepath.Join(c.dir, "out/nodes", name, "files/etc/muster/rendezvous")
	ask := exec.Command("curl", "--silent", "--show-error", "--config", credential+"/grant", "--cacert", credential+"/ca.crt",
		"--max-time", "30",
		"--data", fmt.Sprintf(`{"name":%q,"machine":"00000000000000000000000000000000"}`, name),
		"--output", filepath.Join(c.dir, "answer"), "--write-out", "%{http_code}", "https://"+address+":7443/v1/enrol")
	status, err := ask.CombinedOutput()
	if err != nil {
		c.t.Fatalf("%s: %v: %s", address, err, status)
	}
	return string(status)
}

// refusal is the part of a refusal that says what the operator has to do.
const refusal = "gen reopen "

// staysRefused waits until a machine is refused, and gives it time for several more tries.
func (c *cluster) staysRefused(m *machine) {
	c.t.Helper()
	c.wait(patience, m.name+" is refused", func() string { return m.hasSaid(refusal) })
	time.Sleep(2 * time.Minute)
}

// gotNothing checks that a machine has no credential of the cluster, and that the node that it claims to be is unchanged.
func (c *cluster) gotNothing(m *machine, node, uid string) {
	c.t.Helper()
	for _, file := range []string{"etc/kubernetes/kubelet.conf", "etc/kubernetes/bootstrap-kubelet.conf", "etc/kubernetes/pki/ca.key"} {
		if m.has(file) {
			c.t.Fatalf("%s has got /%s", m.name, file)
		}
	}
	if now := c.uidOf(node); now != uid {
		c.t.Fatalf("%s claims to be %s, whose uid is now %s, not %s", m.name, node, now, uid)
	}
}

// noWarnings fails if cloud-init warned about the documents.
func (c *cluster) noWarnings() {
	c.t.Helper()
	for _, m := range c.machines {
		console, err := os.ReadFile(filepath.Join(m.kept, "console"))
		must(c.t, err)
		for line := range strings.Lines(string(console)) {
			if strings.Contains(line, "cloud-init[") && (strings.Contains(line, "WARNING") || strings.Contains(line, "ERROR")) {
				c.t.Errorf("%s: %s", m.name, line)
			}
		}
	}
}

// noTokens waits until the cluster has no bootstrap token: neither the one of kubeadm init nor those of the machines.
func (c *cluster) noTokens() {
	c.t.Helper()
	c.wait(2*time.Minute, "no bootstrap token is left", func() string {
		names, err := c.kubectl("-n", "kube-system", "get", "secrets", "--field-selector", "type=bootstrap.kubernetes.io/token",
			"-o", "name")
		if err != nil {
			return err.Error()
		}
		return strings.TrimSpace(names)
	})
}
