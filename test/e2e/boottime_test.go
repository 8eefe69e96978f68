//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// BenchmarkBoot boots the tutorial's cluster from blank machines to Ready, in three ways: from Muster's user-data,
// from the same with an image of gen image, and by a script with the tutorial's commands. `make bench-boot` prints the
// seconds of each part, and their ratios. The baking is not counted.
func BenchmarkBoot(b *testing.B) {
	ready := map[string]time.Duration{} // of all rounds
	for _, way := range []string{"muster", "baked", "script"} {
		b.Run(way, func(b *testing.B) {
			for b.Loop() {
				took := bootTime(b, way)
				for part, t := range took {
					b.ReportMetric(t.Seconds(), part)
				}
				ready[way] += took["ready"]
			}
			b.ReportMetric(0, "ns/op") // all of it says more
		})
	}
	fmt.Printf("Muster took %.2f times as long as the script, and %.2f times with a baked image.\n",
		ready["muster"].Seconds()/ready["script"].Seconds(), ready["baked"].Seconds()/ready["script"].Seconds())
}

// BenchmarkBootWithoutRouter boots Debian 12 with a static network and no router of IPv6: as gen writes it, and then without the setting
// that keeps networkd from waiting for one. It prints the seconds until the control plane's first step is done, and until all are Ready.
func BenchmarkBootWithoutRouter(b *testing.B) {
	for _, way := range []string{"muster", "waiting"} {
		b.Run(way, func(b *testing.B) {
			for b.Loop() {
				c := newCluster(b, debian)
				if way == "waiting" {
					for _, name := range three {
						run(b, "sed", "-i", "/ignore-carrier:/d", filepath.Join(c.dir, "out/nodes", name, "network-config"))
					}
				}
				c.boot(three...)
				c.wait(patience, "all nodes are Ready", func() string { return c.notReady(three) })
				master := c.machine("k8s-master")
				b.ReportMetric(master.stepsDone()[0].at.Seconds(), "1-start")
				b.ReportMetric(c.readySince().Sub(master.booted).Seconds(), "ready")
			}
			b.ReportMetric(0, "ns/op")
		})
	}
}

// parts are the parts of a first boot, with the steps that end each of them for Muster and for the script.
var parts = []struct{ name, muster, script string }{
	{"1-start", "prepare swap", "script start"},
	{"2-packages", "prepare packages-yum", "script packages"},
	{"3-images", "prepare images", "script images"},
	{"4-kubeadm", "bootstrap control-plane", "script kubeadm"},
}

// bootTime boots three blank machines, and returns how long the control plane took for each part, and how long it then
// waited until all nodes were Ready.
func bootTime(b *testing.B, way string) map[string]time.Duration {
	b.Helper()
	c := newCluster(b, centos7)
	switch way {
	case "baked":
		c.bake(three...)
	case "script":
		for _, name := range three {
			c.writeScript(name)
		}
	}
	syscall.Sync() // or else the machines would wait for what was written before they started
	c.boot(three...)
	master := c.machine("k8s-master")
	c.wait(patience, "all nodes are Ready", func() string { return c.notReady(three) })
	ready := c.readySince().Sub(master.booted)

	done := map[string]time.Duration{}
	for _, s := range master.stepsDone() {
		done[s.name] = s.at
	}
	took := map[string]time.Duration{"ready": ready}
	before := time.Duration(0)
	for _, part := range parts {
		end := done[part.muster]
		if way == "script" {
			end = done[part.script]
		}
		if end == 0 {
			b.Fatalf("the console of %s does not say when %s ended; see %s", master.name, part.name, master.kept)
		}
		took[part.name] = end - before
		before = end
	}
	took["5-waiting"] = max(0, ready-before)
	return took
}

// readySince returns when the last node became Ready.
func (c *cluster) readySince() time.Time {
	c.t.Helper()
	times, err := c.nodes(`{.status.conditions[?(@.type=="Ready")].lastTransitionTime}`)
	must(c.t, err)
	var last time.Time
	for _, text := range times {
		at, err := time.Parse(time.RFC3339, text)
		must(c.t, err)
		if at.After(last) {
			last = at
		}
	}
	return last
}

// writeScript replaces a machine's document by the script. The medium still sets the machine's name and network.
func (c *cluster) writeScript(name string) {
	c.t.Helper()
	seed := filepath.Join(c.dir, "out/nodes", name)
	var text strings.Builder
	text.WriteString("#!/bin/bash\n")
	for _, file := range []string{
		"etc/hosts", "etc/docker/daemon.json", "etc/sysctl.d/kubernetes.conf", "etc/sysconfig/kubelet",
		"etc/yum.repos.d/base.repo", "etc/yum.repos.d/docker-ce.repo", "etc/yum.repos.d/kubernetes.repo",
		"etc/muster/manifests/flannel.yaml",
	} {
		contents, err := os.ReadFile(filepath.Join(seed, "files", file))
		if os.IsNotExist(err) && filepath.Base(file) == "flannel.yaml" {
			continue // only the control plane has it
		}
		must(c.t, err)
		fmt.Fprintf(&text, "mkdir -p /%s\ncat >/%s <<'END-OF-FILE'\n%sEND-OF-FILE\n", filepath.Dir(file), file, contents)
	}
	images := "/opt/images/node.tar"
	if name == "k8s-master" {
		images += " /opt/images/control-plane.tar"
	}
	fmt.Fprintf(&text, "ADDRESS=%s MASTER=%s IMAGES=%q MIRROR=%s\n", addresses[name], addresses["k8s-master"], images, webAddress)
	script, err := os.ReadFile("machines/centos7/script.sh")
	must(c.t, err)
	text.Write(script)
	must(c.t, os.WriteFile(filepath.Join(seed, "user-data"), []byte(text.String()), 0o600))
}

// addresses are those of test/e2e/specs/centos7.yaml.
var addresses = map[string]string{"k8s-master": "10.77.0.130", "k8s-node1": "10.77.0.128", "k8s-node2": "10.77.0.129"}
