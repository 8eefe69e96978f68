//go:build e2e

package e2e

import (
	"net"
	"net/http"
	"slices"
	"testing"
	"time"
)

// The cases of the tutorial's own cluster: packages by yum, Docker, and Kubernetes 1.17.4.
const centos7 = "centos7.yaml"

// The tutorial's cluster: one control plane, two workers, and nginx on every node's address. nginx answers again after all
// machines have lost their power.
func TestCentOS7_Tutorial(t *testing.T) {
	c := tutorial(t, centos7)
	c.survives((*machine).cut)
}

// The mirror does not give one package, in either of two ways, until every machine has failed with it once.
func TestCentOS7_FailedDownload(t *testing.T) {
	for name, answer := range map[string]http.HandlerFunc{"404": http.NotFound, "nothing": hangUp} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t, centos7)
			found := c.web.lose("/containerd.io-", answer)
			c.boot(three...)
			for _, name := range three {
				m := c.machine(name)
				c.wait(patience, name+" fails with a package", func() string { return m.hasSaid("packages-yum: FAILED at try 1 ") })
			}
			found()
			c.ready(three...)
			c.works()
		})
	}
}

// Each machine loses its power while yum installs another part of the packages.
func TestCentOS7_CutPackages(t *testing.T) {
	c := newCluster(t, centos7)
	c.boot(three...)
	c.cutWhen(map[string]func(*machine) bool{
		"k8s-node1":  func(m *machine) bool { return m.has("usr/sbin/chronyd") },
		"k8s-node2":  func(m *machine) bool { return m.has("usr/bin/containerd") },
		"k8s-master": func(m *machine) bool { return m.has("usr/bin/kubelet") },
	})
	for _, name := range three {
		if !c.machine(name).has("var/lib/muster/packages.started") {
			t.Errorf("%s had installed its packages: the case shows nothing", name)
		}
	}
	c.boot(three...)
	c.ready(three...)
	c.works()
}

// The control plane loses its power when kubeadm init has started an API server, and waits for it.
func TestCentOS7_CutInit(t *testing.T) {
	c := newCluster(t, centos7)
	c.boot(three...)
	c.cutWhen(map[string]func(*machine) bool{"k8s-master": func(*machine) bool {
		connection, err := net.DialTimeout("tcp", "10.77.0.130:6443", time.Second)
		if err != nil {
			return false
		}
		connection.Close()
		return true
	}})
	if len(c.initialised()) > 0 {
		t.Fatal("kubeadm init was done: the case shows nothing")
	}
	c.boot("k8s-master")
	c.ready(three...)
	c.works()
	if missing := c.machine("k8s-master").hasSaid("undoing what an unfinished kubeadm left"); missing != "" {
		t.Errorf("the case shows nothing: %s", missing)
	}
}

// cutWhen cuts each machine's power as soon as the machine has come so far.
func (c *cluster) cutWhen(far map[string]func(*machine) bool) {
	c.t.Helper()
	for end := time.Now().Add(patience); len(far) > 0; time.Sleep(5 * time.Millisecond) {
		for name, reached := range far {
			if m := c.machine(name); reached(m) {
				m.cut(c.t)
				c.t.Logf("%s: cut after %.1f s", name, time.Since(m.booted).Seconds())
				delete(far, name)
			}
		}
		if time.Now().After(end) {
			c.t.Fatalf("not after %v: the moment to cut the power of %d machines", patience, len(far))
		}
	}
}

// Three control planes and a worker start at once.
func TestCentOS7_ThreeControlPlanes(t *testing.T) { threeControlPlanes(t, centos7) }

func threeControlPlanes(t *testing.T, example string) {
	t.Helper()
	c := newCluster(t, example)
	c.edit("k8s-node1, role: worker", "k8s-node1, role: control-plane")
	const last = "    - {name: k8s-node2, role: worker, address: 10.77.0.129, aliases: [node2]}\n"
	c.edit(last, "    - {name: k8s-node2, role: control-plane, address: 10.77.0.129, aliases: [node2]}\n    - {name: k8s-node3, "+
		"role: worker, address: 10.77.0.131}\n")
	four := append(slices.Clone(three), "k8s-node3")
	c.boot(four...)
	c.ready(four...)
	c.works()
}

// A worker is added to the spec when the cluster runs and no join token is left.
func TestCentOS7_LaterWorker(t *testing.T) { laterWorker(t, centos7) }
