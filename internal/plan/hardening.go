package plan

import (
	"path"

	"muster/internal/node"
	"muster/templates"
)

// planHardening adds the script that sets the file modes and owners that the CIS benchmark requires. The script runs
// before each start of the kubelet, because package upgrades reset them. The kubelet starts even if the script fails.
func (m *machine) planHardening() {
	if !m.Cluster.IsHardened() {
		return
	}
	at := m.Cluster.Spec.Kubernetes.Hardening.At
	script := path.Join(m.profile.Paths.Scripts.V, "harden.sh")
	m.conf.set("HARDENING_SCRIPT", script)
	m.addFile(node.File{Path: script, Mode: 0o755, Contents: templates.Harden(), Template: "scripts/harden.sh", At: at})
	m.addUnit(node.Unit{Name: "kubelet.service", At: at, DropIns: []node.DropIn{{
		Name:     "30-muster-hardening.conf",
		Contents: "[Service]\nExecStartPre=-/bin/bash " + script + " " + m.Role.V + "\n",
	}}})
}
