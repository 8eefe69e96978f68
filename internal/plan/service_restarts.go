package plan

import (
	"slices"
	"strings"

	"muster/internal/node"
	"muster/internal/spec"
)

// planServiceRestarts notes the spec's settings that cloud-init writes while the image's services run. The machine finds out
// which services these are. Ignition writes them before any service starts.
func (m *machine) planServiceRestarts() {
	if m.profile.Format.V != "cloud-init" {
		return
	}
	for _, f := range m.AllFiles() {
		if !isURL(f.Source.V) && m.mayNeedServiceRestart(f.Path.V) {
			m.lateFiles = append(m.lateFiles, f.Path.V)
		}
	}
	for _, u := range m.Units.Items {
		if u.Contents.V != "" || m.isStartedByMuster(u.Name.V) {
			continue
		}
		for _, f := range (node.Unit{Name: u.Name.V, DropIns: unitDropIns(u)}).Files() {
			m.lateFiles = append(m.lateFiles, f.Path)
		}
	}
	m.conf.setList("LATE_FILES", m.lateFiles)
}

// mayNeedServiceRestart is false for the files whose readers Muster starts itself, and for those that a rule warns of.
func (m *machine) mayNeedServiceRestart(file string) bool {
	if name, isUnit := strings.CutPrefix(file, node.UnitFolder); isUnit {
		unit, _, isDropIn := strings.Cut(name, ".d/")
		return isDropIn && !m.isStartedByMuster(unit)
	}
	return strings.HasPrefix(file, "/etc/") && !strings.HasPrefix(file, "/etc/kubernetes/") && !spec.IsBootTimeFile(file) &&
		!slices.Contains(m.trustFiles, file)
}

func (m *machine) isStartedByMuster(unit string) bool {
	return unit == "kubelet.service" || slices.Contains(m.runtime.services(), unit)
}
