package plan

import (
	"path"
	"strings"

	"muster/internal/node"
	"muster/templates"
)

// planNodeAddresses makes a dual-stack machine wait for its IPv6 address before kubeadm runs, and report if it gets
// none. If the spec does not set the IPv6 address, the machine detects it before each start of the kubelet. If the
// address changes, the kubelet uses the new one only after a restart, and gets no serving certificate for it.
func (m *machine) planNodeAddresses() {
	var given []string
	if m.Node != nil && m.Node.Address.Set {
		given = m.Node.Address.V.Parts()
	}
	// The cloud provider reports both IP addresses to the cluster.
	if !m.Cluster.DualStack() || (len(given) == 0 && m.HasCloudProvider()) {
		return
	}
	if len(m.names.controlPlanes) == 0 { // gen explain also plans a spec without its nodes
		return
	}
	at := m.Cluster.Spec.Kubernetes.Networking.PodSubnet.At
	script := path.Join(m.profile.Paths.Scripts.V, "node-addresses.sh")
	command := func(mode string) string {
		return strings.Join(append([]string{"/bin/bash", script, mode, m.names.controlPlanes[0].Address.V.String()}, given...), " ")
	}
	m.addFile(node.File{Path: script, Mode: 0o755, Contents: templates.NodeAddressesScript(), Template: "scripts/node-addresses.sh",
		At: at})
	m.commandsBefore = append(m.commandsBefore, command("wait"))
	if m.IPv6Address().IsValid() {
		return
	}
	// If the IPv6 router is gone at a later start, the script reports that, and the kubelet starts with its previous
	// IP addresses.
	m.addUnit(node.Unit{Name: "kubelet.service", At: at, DropIns: []node.DropIn{{Name: "20-muster-addresses.conf",
		Contents: "[Service]\nExecStartPre=-" + command("kubelet") + "\n"}}})
	if m.Cluster.AsksServingCertificate(m.Target) {
		m.problems.Warnf(at, "set both IP addresses for each node, or approve these requests with kubectl certificate approve",
			"the rendezvous approves no serving certificate of a kubelet whose IPv6 address is not in the spec")
	}
}

// detectsNodeIP reports whether the machine takes the source address of its route to the control planes as its node-ip.
// A cloud controller drops all other addresses of that type (GetNodeAddressesFromNodeIP in k8s.io/cloud-provider), so a
// dual-stack machine would lose its IPv6 address.
func (m *machine) detectsNodeIP() bool {
	hasAddress := m.Node != nil && m.Node.Address.Set
	return !hasAddress && !(m.Cluster.DualStack() && m.HasCloudProvider())
}
