//go:build e2e

package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// A control plane and a late worker of a pool with `hardening: cis`. The facts of the CIS benchmark's checks hold on both,
// also after the kubelet's package is installed again and the machines restart, and after the control plane is restored.
func TestPrebuilt_Hardened(t *testing.T) {
	const (
		plane, worker = "k8s-master", "k8s-node1"
		network       = "network: {interface: host0, prefixLength: 24, gateway: 10.77.0.1, nameservers: [10.77.0.1]}"
	)
	c := newPrebuilt(t)
	c.edit("    proxy: ", "    hardening: cis\n    proxy: ")
	c.edit("  "+network+"\n", "")
	c.edit("address: 10.77.0.130}", "address: 10.77.0.130, taints: [], "+network+"}")
	c.edit("    - {name: k8s-node1, role: worker, address: 10.77.0.128}\n", "  pools: [{name: burst, role: worker, maxNodes: 1}]\n")
	c.boot(plane)
	c.ready(plane)
	serveDHCP(t, "10.77.0.200")
	c.fromPool("burst", worker)
	c.boot(worker)
	c.ready(plane, worker)
	c.works()
	c.cleanJournals()
	c.hardened(plane, worker)
	c.mustKubectl("create", "secret", "generic", "kept", "--from-literal=word=test-secret")

	c.machine(worker).inside(t, "sh", "-ec", "cd /tmp; apt-get download kubelet; dpkg --install kubelet_*.deb")
	c.says(c.machine(worker).inside(t, "stat", "-c", "%a", kubeletUnit), "644")
	c.restart((*machine).stop, plane, worker)
	c.ready(plane, worker)
	c.hardened(plane, worker)

	file := filepath.Join(c.dir, "fetched.age")
	c.operator(0, "backup", file)
	c.lose(plane)
	restore := c.startOperator("restore", file)
	restore.waitFor("Boot these")
	c.boot(plane)
	restore.end(0)
	c.ready(plane, worker)
	c.hardened(plane, worker)
	c.says(c.mustKubectl("get", "secret", "kept", "-o", "go-template={{.data.word | base64decode}}"), "test-secret")
	c.judge()
}

// hardened checks that exactly the checks remain which docs/configure/cis.md lists, and that the admission plugins work.
func (c *cluster) hardened(plane, worker string) {
	c.t.Helper()
	ofNodes := []string{"4.1.3", "4.1.4", "4.2.7", "4.2.9"}
	c.remain(worker, 25, ofNodes, nodeChecks)
	c.remain(plane, 92, append([]string{"1.1.9", "1.2.1", "1.2.11"}, ofNodes...), nodeChecks, fileChecks, apiServerChecks, otherChecks)

	c.refuses("external IPs", "expose", "deployment", "nginx", "--name=taken", "--port=80", "--external-ip=192.0.2.1", "--dry-run=server")
	c.refuses("not allowed to modify labels", "--as=system:node:"+worker, "--as-group=system:nodes",
		"label", "node", worker, "node-restriction.kubernetes.io/trusted=yes", "--dry-run=server")
}

// remain waits until a machine passes all checks but some. It waits because pods and certificates come after Ready.
func (c *cluster) remain(name string, total int, want []string, groups ...func(facts) map[string]bool) {
	c.t.Helper()
	count := 0
	c.wait(soon, name+" passes the CIS benchmark", func() string {
		f, err := c.factsOf(name)
		if err != nil {
			return err.Error()
		}
		var failed []string
		count = 0
		for _, group := range groups {
			for number, passes := range group(f) {
				count++
				if !passes {
					failed = append(failed, number)
				}
			}
		}
		slices.Sort(failed)
		if !slices.Equal(failed, want) {
			return "these checks remain: " + strings.Join(failed, " ")
		}
		return ""
	})
	if count != total {
		c.t.Errorf("%s has %d checks, want %d", name, count, total)
	}
	c.t.Logf("%s passes %d of %d checks", name, count-len(want), count)
}

// refuses fails unless kubectl fails for a reason.
func (c *cluster) refuses(reason string, args ...string) {
	c.t.Helper()
	if _, err := c.kubectl(args...); err == nil || !strings.Contains(err.Error(), reason) {
		c.t.Errorf("kubectl %s is not refused with %q: %v", strings.Join(args, " "), reason, err)
	}
}
