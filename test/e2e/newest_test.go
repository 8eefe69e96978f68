//go:build e2e

package e2e

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Three machines of Debian 13 become a cluster with the newest Kubernetes, and nginx answers on every node's address. The
// control plane and a worker have the newest containerd. The other worker has Debian's containerd 1.7: gen warns of that,
// and the kubelet runs pods all the same.
func TestNewest_Cluster(t *testing.T) {
	version, err := exec.Command(build+"/newest/bin/kubeadm", "version", "-o", "short").Output()
	must(t, err)
	text := strings.Replace(readSpec(t, debian13), "profile: debian13-containerd", "profile: debian13-containerd2", 1)
	text = versionOfKubernetes.ReplaceAllLiteralString(text, "    version: "+string(version))
	// clusterOf would write the digests of the archives of the profile's usual machines.
	text = newestWithContainerd2.complete(t, text)
	c := clusterOf(t, text)
	c.edit("k8s-node2, role: worker", "k8s-node2, role: worker, profile: debian13-containerd")
	c.says(c.gen("check"), "warning: .* no longer supports containerd 1.x, .*; set profile: debian13-containerd2")
	c.system = newestWithContainerd2
	c.machine("k8s-node2").system = newestWithContainerd1
	c.boot(three...)
	c.ready(three...)
	c.worksWith(2)
	c.says(c.mustKubectl("get", "nodes", "-o", "jsonpath={.items[*].status.nodeInfo.containerRuntimeVersion}"),
		`^containerd://2\.\S+ containerd://2\.\S+ containerd://1\.7\S+$`)
	if want := strings.TrimSpace(string(version)); c.result.Kubernetes != want {
		t.Errorf("the machines run Kubernetes %s, want %s", c.result.Kubernetes, want)
	}
}

var versionOfKubernetes = regexp.MustCompile(`(?m)^    version: \S+\n`)

var (
	newestWithContainerd1 = system{
		layers:  []string{build + "/newest/layer", build + "/debian13/root"},
		folders: withContainerd1.folders,
		kubectl: build + "/newest/bin/kubectl",
		nginx:   withContainerd1.nginx,
	}
	newestWithContainerd2 = func() system {
		s := newestWithContainerd1
		s.layers = slices.Concat([]string{build + "/newest/containerd2"}, s.layers)
		return s
	}()
)
