package plan

import (
	"slices"
	"strings"

	"muster/internal/node"
	"muster/internal/spec"
)

// addSpecFile adds one of the spec's files to the machine, as a unit if it is a systemd unit file.
func (m *machine) addSpecFile(f node.File) {
	f.Contents = m.withYumExcludes(f)
	if !m.tryAddFileAsUnit(f) {
		m.addFile(f)
	}
}

// tryAddFileAsUnit adds a file in systemd's unit directory as a unit or drop-in, because boot configs list units
// separately from files. It returns false for any other file, and for a file that only root may read.
func (m *machine) tryAddFileAsUnit(f node.File) bool {
	name, inside := strings.CutPrefix(f.Path, node.UnitFolder)
	if !inside || f.Mode&0o004 == 0 || f.Owner+f.Group != "" {
		return false
	}
	unit := node.Unit{Name: name, Contents: string(f.Contents), At: f.At}
	if dir, dropIn, below := strings.Cut(name, "/"); below {
		whole, isDropIn := strings.CutSuffix(dir, ".d")
		if !isDropIn || !strings.Contains(whole, ".") || strings.Contains(dropIn, "/") { // such as a link in multi-user.target.wants
			return false
		}
		unit = node.Unit{Name: whole, DropIns: []node.DropIn{{Name: dropIn, Contents: string(f.Contents)}}, At: f.At}
	}
	written := func(u node.Unit) bool {
		return slices.ContainsFunc(u.Files(), func(other node.File) bool { return other.Path == f.Path })
	}
	again := func(u spec.Unit) bool {
		return written(node.Unit{Name: u.Name.V, Contents: u.Contents.V, DropIns: unitDropIns(u)})
	}
	switch {
	case slices.ContainsFunc(m.Units.Items, again):
		m.problems.Errorf(f.At, "keep one of the two", "units have %s already", f.Path)
	case slices.ContainsFunc(m.config.Units, written):
		m.problems.Errorf(f.At, "use the field of the spec that the file comes from, or choose another path",
			"Muster writes %s itself", f.Path)
	default:
		m.addUnit(unit)
	}
	return true
}

func unitDropIns(u spec.Unit) (all []node.DropIn) {
	for _, d := range u.DropIns.Items {
		all = append(all, node.DropIn{Name: d.Name.V, Contents: d.Contents.V})
	}
	return all
}

// enableDefaultInstances enables the DefaultInstance of each enabled template unit, as systemctl enable does. Enabling
// the template itself would not work: systemctl start rejects its name, and Ignition does not read DefaultInstance.
func (m *machine) enableDefaultInstances() {
	for _, u := range m.Units.Items {
		if instance := u.DefaultInstance(); instance != "" && u.Enabled.V {
			template := slices.IndexFunc(m.config.Units, func(known node.Unit) bool { return known.Name == u.Name.V })
			m.config.Units[template].Enabled = nil
			m.addUnit(node.Unit{Name: instance, Enabled: new(true), At: u.At})
		}
	}
}
