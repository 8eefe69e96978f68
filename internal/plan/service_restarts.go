package plan

import (
	"slices"
	"strings"

	"muster/internal/node"
	"muster/internal/spec"
)

// planServiceRestarts lists the spec's configuration files that cloud-init writes while the image's services are
// already running. The machine determines which services must be restarted. Ignition needs no list, because it writes
// files before any service starts.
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

// mayNeedServiceRestart reports whether a running service may already have read the file. It is false for files of
// services that Muster starts, and for files that a validation rule warns about.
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
