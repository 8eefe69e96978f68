//go:build linux

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"muster/internal/provision/vm"
)

func hasEmulationSettings(d *desk, node string) bool {
	file := filepath.Join(os.Getenv(vm.StateDirEnvVar), "k8s/boot-configs/nodes", node, "files/etc/muster/kubeadm-join.yaml")
	return strings.Contains(d.read(file), "timeouts:") || strings.Contains(d.read(file), "NumCPU")
}

func TestUpFitsMachinesToEmulation(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	d, gen := withMachines(t)
	d.process.host.CPUs = 2
	said := gen(3, `too small: the emulated machines need 3 idle CPUs, and it has 2.*started cp1 at \S+ 1 CPU,.*started w1 at \S+ 1 CPU,`,
		"up", "-image", "image.raw", "-timeout", "1ms")
	if strings.Contains(said, "kubeadm refuses") || !hasEmulationSettings(d, "cp1") {
		t.Errorf("the control plane cannot do with one CPU:\n%s", said)
	}
	if strings.Contains(d.read("out/nodes/cp1/files/etc/muster/kubeadm-join.yaml"), "NumCPU") {
		t.Error("the real machine has the settings too")
	}
	if said := gen(3, `nothing has changed`, "up", "-timeout", "1ms"); strings.Contains(said, "boot config of") {
		t.Errorf("a second run renders other boot configs:\n%s", said)
	}
}

// Most of the settings are the whole cluster's, so a cluster that was made without them stays without them.
func TestUpLeavesEarlierClustersUnfitted(t *testing.T) {
	if !inOwnProcess(t) {
		return
	}
	d, gen := withReleasedMachines(t)
	gen(3, `started cp1`, "up", "-timeout", "1ms")
	if hasEmulationSettings(d, "cp1") {
		t.Error("gen apply would change the cluster")
	}
}
