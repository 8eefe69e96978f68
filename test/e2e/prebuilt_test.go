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
// kubeadm waits only for the static pods' images, and no other system image is pulled after it. Then gen apply brings both
// machines a change.
func TestPrebuilt_Cluster(t *testing.T) {
	downloads := useLink(t, 0, 0)
	c := newPrebuilt(t)
	c.addSystemSettings()
	c.holdOtherImages(downloads)
	c.boot(two...)
	c.ready(two...)
	c.works()
	c.hasSystemSettings()
	c.cleanJournals()
	c.hasSoundStatus()
	c.pulledAhead(downloads)
	c.says(c.machine("k8s-master").inside(t, "curl", "-ksS", "https://127.0.0.1:7443/metrics"), `role="worker",state="joined"} 1\n`)
	c.wait(soon, "a pod reaches nginx by the name of its service", func() string {
		_, err := c.kubectl("exec", "deployment/nginx", "--", "busybox", "wget", "-q", "-O-", "http://nginx.default.svc.cluster.local/")
		if err != nil {
			return err.Error()
		}
		return ""
	})
	c.takesAChange()
}

func (c *cluster) takesAChange() {
	a := &managed{cluster: c, computer: c.dir}
	a.change(`{system: {sysctl: {net.ipv4.tcp_keepalive_probes: "4"}}, worker: {labels: {disk: fast}}}`)
	a.apply(0, "-yes")
	a.everywhere("sysctl -n net.ipv4.tcp_keepalive_probes", "^4$")
	a.says(a.query("get", "nodes", "-l", "disk=fast", "-o", "name"), "^node/k8s-node1\n$")
	a.nightly(true)
}

// addSystemSettings takes the mirror's CA out of the image, so that no key, package or image comes without trustedCAs.
func (c *cluster) addSystemSettings() {
	c.system.layers = c.system.layers[1:]
	c.edit("  packages:\n", `  trustedCAs: [./image/usr/local/share/ca-certificates/test.crt]
  files:
    - {path: /opt/links/release, link: ../../etc/debian_version}
    - {path: /etc/systemd/journald.conf.d/size.conf, contents: "[Journal]\nRuntimeMaxUse=123M\nSystemMaxUse=123M\n"}
  packages:
    extra: ["ethtool=1:6.*"]
`)
}

func (c *cluster) hasSystemSettings() {
	c.t.Helper()
	for _, m := range c.machines {
		c.says(m.inside(c.t, "cat", "/opt/links/release"), `^12\.`)
		c.says(m.inside(c.t, "apt-mark", "showhold"), "(?m)^ethtool$")
		c.says(m.inside(c.t, "journalctl", "--unit=systemd-journald"), `max 123\.0M`)
	}
}

// newPrebuilt serves the packages and images of prebuilt.yaml, and runs gen on it. kubeadm's own Corefile would crash this
// CoreDNS, so its pods wait for a ConfigMap with another name.
func newPrebuilt(t *testing.T) *cluster {
	t.Helper()
	image := serveSites(t, prebuilt+"/mirror", prebuilt+"/layer", plainRoot)
	writeCorefile(t)
	fingerprint := strings.TrimSpace(read(t, prebuilt+"/mirror/kubernetes/FINGERPRINT"))
	c := clusterOf(t, strings.Replace(readSpec(t, "prebuilt.yaml"), strings.Repeat("0", 40), fingerprint, 1))
	c.system.layers = []string{image, prebuilt + "/mirror/image", plainRoot}
	c.system.kubectl = prebuilt + "/bin/kubectl"
	t.Cleanup(c.showConsoles)
	c.edit("  nodes:\n", otherCorefile+"  nodes:\n")
	return c
}

// writeCorefile writes the ConfigMap that otherCorefile gives to CoreDNS.
func writeCorefile(t testing.TB) {
	t.Helper()
	besideSpec(t, "corefile.yaml", strings.Replace(read(t, "machines/prebuilt/corefile.yaml"), "name: coredns", "name: corefile", 1))
}

const otherCorefile = `  controlPlane:
    kubernetes: {patches: {InitConfiguration: {patches: {directory: /etc/kubeadm-patches}}}}
    files:
      - path: /etc/kubeadm-patches/corednsdeployment.yaml
        contents: "spec: {template: {spec: {volumes: [{name: config-volume, configMap: {name: corefile}}]}}}"
`

// cleanJournals checks that the machines, which have no crictl, have pulled ahead, that no pod has started before
// flannel, and that no command has failed on a machine without a failed step.
func (c *cluster) cleanJournals() {
	c.t.Helper()
	for _, m := range c.machines {
		c.says(m.inside(c.t, "journalctl", "--identifier=muster"), "the machine has registry.k8s.io/kube-proxy")
		if strings.Contains(m.inside(c.t, "journalctl", "--unit=kubelet"), "subnet.env: no such file") {
			c.t.Errorf("%s was Ready before flannel had its subnet", m.name)
		}
		steps := m.inside(c.t, "journalctl", "--unit=muster-*")
		if strings.Contains(steps, "this failed") && !strings.Contains(steps, "FAILED at try") {
			c.t.Errorf("%s reports a failed command:\n%s", m.name, steps)
		}
	}
}

// showConsoles prints the end of each console if the case has failed, because CI keeps nothing but the output.
func (c *cluster) showConsoles() {
	if !c.t.Failed() {
		return
	}
	for _, m := range c.machines {
		console, err := os.ReadFile(m.kept + "/console")
		must(c.t, err)
		lines := strings.Split(string(console), "\n")
		c.t.Logf("the console of %s ends with:\n%s", m.name, strings.Join(lines[max(0, len(lines)-60):], "\n"))
	}
}
