//go:build e2e

package e2e

import (
	"net"
	"net/http"
	"testing"
	"time"
)

// The cases of the tutorial's own cluster: packages by yum, Docker, and Kubernetes 1.17.
const centos7 = "centos7.yaml"

// The tutorial's cluster: one control plane, two workers, and nginx on every node's address. nginx answers again after all
// machines have lost their power.
func TestCentOS7_Tutorial(t *testing.T) {
	c := tutorial(t, centos7)
	c.survives((*machine).cut)
}

// Three machines lose their power, each while yum installs another part of the packages. The control plane loses it again when
// kubeadm init has started an API server. A third worker is added to the spec when no join token is left.
func TestCentOS7_PowerCuts(t *testing.T) {
	c := newCluster(t, centos7)
	c.shortenFirstToken()
	c.cutDuringYum("k8s-master", "usr/bin/kubelet")
	c.cutDuringYum("k8s-node1", "usr/sbin/chronyd")
	c.cutDuringYum("k8s-node2", "usr/bin/containerd")
	c.boot("k8s-node1", "k8s-node2")
	c.bootUntil("k8s-master", apiServerListens)
	if len(c.initialised()) > 0 {
		t.Fatal("kubeadm init was done: the case shows nothing")
	}
	c.boot("k8s-master")
	c.ready(three...)
	c.hasUndoneInit()

	c.addWhenTokensAreGone(thirdWorker)
	c.boot("k8s-node3")
	c.ready(fourNodes...)
	c.works()
}

// cutDuringYum boots a machine, and cuts its power when a file of a package appears.
func (c *cluster) cutDuringYum(name, file string) {
	c.t.Helper()
	c.bootUntil(name, func(m *machine) bool { return m.has(file) })
	if !c.machine(name).has("var/lib/muster/packages.started") {
		c.t.Errorf("%s had installed its packages: the case shows nothing", name)
	}
}

func apiServerListens(*machine) bool {
	connection, err := net.DialTimeout("tcp", "10.77.0.130:6443", time.Second)
	if err != nil {
		return false
	}
	connection.Close()
	return true
}

// Three control planes and a worker start at once, with a kubeadm from before 1.33, which starts a joining API server before
// its etcd. The mirror holds back one package until every machine has failed with it: two machines get a 404, and two no
// answer.
func TestCentOS7_ThreeControlPlanes(t *testing.T) {
	c := withThreeControlPlanes(t, centos7)
	found := c.web.lose("/containerd.io-", func(w http.ResponseWriter, r *http.Request) {
		switch host, _, _ := net.SplitHostPort(r.RemoteAddr); host {
		case "10.77.0.130", "10.77.0.131":
			http.NotFound(w, r)
		default:
			hangUp(w, r)
		}
	})
	c.boot(fourNodes...)
	for _, m := range c.machines {
		c.wait(patience, m.name+" fails with a package", func() string { return m.hasSaid("packages-yum: FAILED at try 1 ") })
	}
	found()
	c.ready(fourNodes...)
	c.works()
}
