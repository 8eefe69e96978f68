//go:build e2e

package e2e

import (
	"slices"
	"testing"
)

const debian13 = "debian13.yaml"

// Four machines of Debian 13 become a cluster, and nginx answers on every node's address. The control plane has Debian's
// containerd. The workers have containerd 2: with the profile debian13-containerd, with the same and version 3 of config.toml,
// and with debian13-containerd2.
func TestDebian13_Tutorial(t *testing.T) {
	besideSpec(t, containerd2Profile, `extends: debian13-containerd
name: debian13-config3
description: Debian 13 with containerd 2
containerd: {configVersion: 3}
`)
	c := newCluster(t, debian13)
	// Version 3 has this setting under another name, so the cluster cannot have it for all machines.
	const version2 = "config: {plugins: {io.containerd.grpc.v1.cri: {restrict_oom_score_adj: true}}}"
	c.edit("  containerd:\n    "+version2+"\n", "")
	for _, name := range two {
		c.edit("name: "+name+", ", "name: "+name+", containerd: {"+version2+"}, ")
	}
	c.edit("k8s-node2, role: worker", "k8s-node2, role: worker, profile: "+containerd2Profile+
		", containerd: {config: {plugins: {io.containerd.cri.v1.runtime: {restrict_oom_score_adj: true}}}}")
	c.machine("k8s-node1").system = withContainerd2
	c.edit("  nodes:\n", "  nodes:\n    - {name: k8s-node3, role: worker, address: 10.77.0.131, profile: debian13-containerd2, "+
		"containerd: {"+version2+"}}\n")
	four := append(slices.Clone(three), "k8s-node3")
	c.boot(four...)
	c.ready(four...)
	c.worksWith(3)
	c.says(c.mustKubectl("get", "nodes", "-o", "jsonpath={.items[*].status.nodeInfo.containerRuntimeVersion}"),
		`^containerd://1\.\S+ containerd://2\.\S+ containerd://2\.\S+ containerd://2\.\S+$`)
}

const containerd2Profile = "./debian13-config3.yaml"

// currentKubectl is that of Kubernetes 1.37.
const currentKubectl = build + "/debian13/bin/kubectl"

var (
	withContainerd1 = debianWith(build + "/debian13/root")
	withContainerd2 = func() system {
		s := withContainerd1
		s.layers = slices.Concat([]string{build + "/debian13/containerd2"}, s.layers)
		return s
	}()
)
