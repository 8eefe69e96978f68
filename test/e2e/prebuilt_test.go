//go:build e2e

package e2e

import (
	"os"
	"strings"
	"testing"
)

const prebuilt = build + "/prebuilt" // what machines/prebuilt/machine.mk made

// The case that CI runs. A control plane and a worker with plain Debian 12 install containerd and Kubernetes with apt, pull
// their images, and become a cluster. Debian's nginx answers on both addresses, and its pod reaches it by the name of its service.
func TestPrebuilt_Cluster(t *testing.T) {
	image := serveSites(t, prebuilt+"/mirror", prebuilt+"/layer", plainRoot)
	besideSpec(t, "corefile.yaml", read(t, "machines/prebuilt/corefile.yaml"))
	fingerprint := strings.TrimSpace(read(t, prebuilt+"/mirror/kubernetes/FINGERPRINT"))
	c := clusterOf(t, strings.Replace(readSpec(t, "prebuilt.yaml"), strings.Repeat("0", 40), fingerprint, 1))
	c.system.layers = []string{image, prebuilt + "/mirror/image", plainRoot}
	c.system.kubectl = prebuilt + "/bin/kubectl"
	t.Cleanup(c.showConsoles)

	c.boot(two...)
	c.ready(two...)
	c.works()
	c.wait(soon, "a pod reaches nginx by the name of its service", func() string {
		_, err := c.kubectl("exec", "deployment/nginx", "--", "busybox", "wget", "-q", "-O-", "http://nginx.default.svc.cluster.local/")
		if err != nil {
			return err.Error()
		}
		return ""
	})
}

// showConsoles prints the end of each console if the case has failed, because CI keeps nothing but the output.
func (c *cluster) showConsoles() {
	if !c.t.Failed() {
		return
	}
	for _, m := range c.machines {
		console, err := os.ReadFile(m.console.Name())
		must(c.t, err)
		lines := strings.Split(string(console), "\n")
		c.t.Logf("the console of %s ends with:\n%s", m.name, strings.Join(lines[max(0, len(lines)-60):], "\n"))
	}
}
