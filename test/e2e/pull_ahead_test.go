//go:build e2e

package e2e

import (
	"net/http"
	"os"
	"slices"
	"time"
)

// The IP addresses of k8s-master and k8s-node1.
const (
	founderAddress = "10.77.0.130"
	workerAddress  = "10.77.0.128"
)

// staticPodImages are the images that kubeadm init waits for.
var staticPodImages = []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "pause"}

// kubeadmCA is the first file that kubeadm writes after its preflight checks, which include its pulls.
const kubeadmCA = "etc/kubernetes/pki/ca.crt"

// holdOtherImages withholds all images but those of the static pods from the control plane, until kubeadm init has passed
// its preflight checks. A kubeadm that waited for one of them would never start.
func (c *cluster) holdOtherImages(l *link) {
	founder := c.machine("k8s-master")
	l.hold = func(r *http.Request, d download) {
		if d.client != founderAddress || d.image == "" || slices.Contains(staticPodImages, d.image) {
			return
		}
		for !founder.has(kubeadmCA) && r.Context().Err() == nil {
			time.Sleep(50 * time.Millisecond)
		}
	}
}

// kubeadmPeriod returns when the machine's kubeadm passed its preflight checks, and when its step ended.
func (m *machine) kubeadmPeriod() (begin, end time.Time, err error) {
	ca, err := os.Stat(m.path(kubeadmCA))
	if err != nil {
		return begin, end, err
	}
	for _, s := range m.stepsDone() {
		if s.name == "bootstrap control-plane" || s.name == "bootstrap worker" {
			end = m.booted.Add(s.at)
		}
	}
	return ca.ModTime(), end, nil
}

// pulledAhead checks that no other image has competed with those of the static pods, and that neither machine has downloaded
// a byte of Kubernetes or flannel after kubeadm.
func (c *cluster) pulledAhead(l *link) {
	c.t.Helper()
	var staticPodsEnd time.Time
	all := l.downloadsOf(founderAddress, time.Time{}, time.Now())
	for _, d := range all {
		if slices.Contains(staticPodImages, d.image) && d.end.After(staticPodsEnd) {
			staticPodsEnd = d.end
		}
	}
	if early := imagesIn(l.downloadsOf(founderAddress, time.Time{}, staticPodsEnd)); !slices.Equal(early, staticPodImages) {
		c.t.Errorf("until the static pods had their images, the control plane requested %v", early)
	}
	for name, address := range map[string]string{"k8s-master": founderAddress, "k8s-node1": workerAddress} {
		_, end, err := c.machine(name).kubeadmPeriod()
		must(c.t, err)
		late := slices.DeleteFunc(l.downloadsOf(address, end, time.Now()), func(d download) bool { return d.image == "nginx" })
		if bytes := totalBytes(late); bytes > 0 {
			c.t.Errorf("after kubeadm, %s downloaded %d bytes, with the images %v", name, bytes, imagesIn(late))
		}
	}
}
