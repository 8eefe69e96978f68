//go:build e2e

package e2e

import (
	"os"
	"testing"
)

// The last release has made a control plane and a worker, and the spec stays as it is. gen apply updates the rendezvous, and
// restarts the kubelets for their log query. It drains no machine, and restarts no runtime or pod.
func TestApply_Update(t *testing.T) {
	releases := releasedCommits(t)
	last := releases[len(releases)-1]
	a := newManaged(t, takesPods, "w1")
	must(t, os.Remove(a.dir+"/cluster.secrets"))
	a.renderWith(last, "cp1")
	a.renderWith(last, "w1")
	a.up("cp1", "w1")
	a.part("Apply", func() {
		processes := a.unchanged("pgrep -lx 'containerd|web|etcd|kube-apiserver|kube-proxy|flanneld|coredns'")
		a.watchGaps([]string{webURL})
		a.says(a.command(3, "logs", "w1"), "log query disabled; .*gen apply.* enables it")
		said := a.apply(0, "-yes")
		a.says(said, "ConfigMap kubelet-config: enableSystemLogQuery(?s:.*)cp1, w1 .*the kubelet restarts")
		a.lacks(said, `\bdrain\b`)
		a.says(a.command(0, "logs", "w1", "kubelet"), `kubelet\[\d+\]: `)
		processes()
		a.hasCurrentRendezvous()
		a.says(a.verdict("-pods"), "^(note: .*\n)*$")
		a.agrees()
	})
}
