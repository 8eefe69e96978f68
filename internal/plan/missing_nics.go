package plan

import (
	"cmp"
	"path"

	"muster/internal/node"
	"muster/internal/spec"
	"muster/templates"
)

// planMissingNICs adds a unit that reports NICs that the spec lists but the machine lacks. It is a unit rather than a
// step, because steps wait for the network, and a machine that lacks only one NIC of a bond can still join. Cloud
// machines are skipped, because the cloud configures their network.
func (m *machine) planMissingNICs(ethernets []node.Ethernet) {
	if spec.Platforms[m.Platform.V].IsCloud() {
		return
	}
	var nics []string
	for _, e := range ethernets {
		if !e.Optional {
			nics = append(nics, cmp.Or(e.MAC, e.Name))
		}
	}
	m.conf.setList("NICS", nics)
	script := path.Join(m.profile.Paths.Scripts.V, path.Base(templates.MissingNICsTemplate))
	m.addFile(node.File{Path: script, Mode: 0o755, Contents: templates.MissingNICsScript(), Template: templates.MissingNICsTemplate})
	m.addUnit(node.Unit{Name: "muster-nics.service", Enabled: new(true),
		Contents: "[Unit]\nDescription=Muster: report missing NICs\nConditionPathExists=!" + templates.SetUp + "\n\n" +
			"[Service]\nExecStart=/bin/bash " + script + "\n\n[Install]\nWantedBy=multi-user.target\n"})
}
