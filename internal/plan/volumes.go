package plan

import (
	"fmt"
	"slices"
	"strings"

	"muster/internal/spec"
)

// diskSelectorLines returns one MOUNTS_SELECTED entry for each mount that has a diskSelector.
func (m *machine) diskSelectorLines() (lines []string) {
	for _, f := range sortInMountOrder(m.System.Mounts.Items) {
		if f.DiskSelector.Known() {
			match := f.DiskSelector.Matcher()
			name := spec.VolumePrefix + f.Label.V
			lines = append(lines, fmt.Sprintf("%s %s %d %d %s", name, f.FSType.V, match.MinSize, match.MaxSize, match.Kind))
		}
	}
	return lines
}

// planDiskSelectors writes the mounts' disk selectors to node.conf, along with the devices that they must not select
// because the spec uses them elsewhere.
func (m *machine) planDiskSelectors() {
	volumes := m.diskSelectorLines()
	if len(volumes) == 0 {
		return
	}
	named := Machine{Config: m.config, Target: m.Target, Profile: m.profile}.MountedDevices()
	named = append(named, DisksInCommands(m.Commands.All())...)
	named = slices.DeleteFunc(named, func(device string) bool { return !strings.HasPrefix(device, "/dev/") })
	slices.Sort(named)
	m.conf.setList("MOUNTS_SELECTED", volumes)
	m.conf.setList("MOUNTS_NAMED", slices.Compact(named))
	var random []string
	for _, f := range sortInMountOrder(m.System.Mounts.Items) {
		if f.AcceptRandomData.V {
			random = append(random, spec.VolumePrefix+f.Label.V)
		}
	}
	m.conf.setList("MOUNTS_RANDOM", random)
	if spec.Platforms[m.Platform.V].IsCloud() {
		m.conf.set("MOUNTS_IN_CLOUD", "true")
	}
}
