package plan

import (
	"cmp"
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"

	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/spec"
)

// addProfileExtras adds the files and units of the profile.
func (m *machine) addProfileExtras() {
	for _, f := range m.profile.Files.Items {
		m.addFile(node.File{Path: f.Path.V, Mode: mode(f.Mode.V), Contents: []byte(f.Contents.V)})
	}
	for _, u := range m.profile.Units.Items {
		contents := strings.ReplaceAll(u.Contents.V, "{pauseImage}", m.version.PauseImage(m.imageRepository()))
		unit := node.Unit{Name: u.Name.V, Contents: contents, Enabled: ifSet(u.Enabled)}
		for _, d := range u.DropIns.Items {
			unit.DropIns = append(unit.DropIns, node.DropIn{Name: d.Name.V, Contents: d.Contents.V})
		}
		m.addUnit(unit)
	}
}

func (m *machine) addUnits(units []node.Unit) {
	for _, u := range units {
		m.addUnit(u)
	}
}

// addUnit adds a unit, or merges it into the unit of the same name.
func (m *machine) addUnit(u node.Unit) {
	for i := range m.config.Units {
		known := &m.config.Units[i]
		if known.Name != u.Name {
			continue
		}
		if u.Mask && known.Contents == "" { // changes to a masked unit have no effect
			known.DropIns, known.Enabled = nil, nil
		}
		known.DropIns = append(known.DropIns, u.DropIns...)
		if u.Contents != "" {
			known.Contents = u.Contents
		}
		if u.Enabled != nil {
			known.Enabled = u.Enabled
		}
		known.Mask = known.Mask || u.Mask
		known.At = u.At
		return
	}
	m.config.Units = append(m.config.Units, u)
}

// addExtraFiles adds the spec's own files. Those with a URL go to the files that the machine fetches, and all others
// into the document.
func (m *machine) addExtraFiles() {
	for _, f := range m.Files.Items {
		owner, group, _ := strings.Cut(f.Owner.V, ":")
		switch {
		case f.Link.Set:
			m.addSymlink(node.Symlink{Path: f.Path.V, Target: f.Link.V, At: f.Path.At})
		case isURL(f.Source.V):
			if !m.refuseTaken(f.Path.V, f.Path.At) {
				m.downloads = append(m.downloads, f)
			}
		case f.Source.Set:
			data, err := m.ReadFile(f.Source.V)
			if err != nil {
				m.problems.Errorf(f.Source.At, "name a file next to the spec", "the file cannot be read: %v", err)
				continue
			}
			m.addSpecFile(node.File{Path: f.Path.V, Mode: mode(f.Mode.V), Owner: owner, Group: group, Contents: data,
				Source: f.Source.V, At: f.Path.At})
		default:
			m.addSpecFile(node.File{Path: f.Path.V, Mode: mode(f.Mode.V), Owner: owner, Group: group, Contents: []byte(f.Contents.V),
				At: f.Path.At})
		}
	}
}

// contentsOf returns the text of a file of the spec, or "" for a link or a file from a URL.
func (s *shared) contentsOf(f spec.File) string {
	if !f.Source.Set || isURL(f.Source.V) {
		return f.Contents.V
	}
	data, _ := s.ReadFile(f.Source.V) // addExtraFiles reports an error
	return string(data)
}

func (m *machine) noteDownloads() {
	var paths, urls, digests, modes, owners []string
	for _, f := range m.downloads {
		owner, group, _ := strings.Cut(f.Owner.V, ":")
		paths = append(paths, f.Path.V)
		urls = append(urls, m.urlMirror().SpecURL(f.Source.V))
		digests = append(digests, f.SHA256.V)
		modes = append(modes, modeText(f.Mode.V))
		owners = append(owners, ownerText(owner, group))
	}
	for _, l := range []struct {
		name  string
		items []string
	}{{"DOWNLOAD_PATHS", paths}, {"DOWNLOAD_URLS", urls}, {"DOWNLOAD_SHA256", digests}, {"DOWNLOAD_MODES", modes},
		{"DOWNLOAD_OWNERS", owners}} {
		m.conf.setList(l.name, l.items)
	}
}

func isURL(text string) bool {
	return strings.HasPrefix(text, "https://") || strings.HasPrefix(text, "http://")
}

// modeText returns a file's mode in octal, by default 0644.
func modeText(text string) string {
	if text == "" {
		return "0644"
	}
	return text
}

func mode(text string) fs.FileMode {
	bits, _ := strconv.ParseUint(modeText(text), 8, 32) // the rules refuse other texts
	m := fs.FileMode(bits & 0o777)
	for bit, flag := range map[uint64]fs.FileMode{0o4000: fs.ModeSetuid, 0o2000: fs.ModeSetgid, 0o1000: fs.ModeSticky} {
		if bits&bit != 0 {
			m |= flag
		}
	}
	return m
}

// ownerText returns a file's owner as chown reads it. Without an owner or group it is root, as in documents.
func ownerText(owner, group string) string {
	return cmp.Or(owner, "root") + ":" + cmp.Or(group, "root")
}

// ifSet returns the value, or nil if the spec or profile does not set it.
func ifSet(v spec.Value[bool]) *bool {
	if !v.Set {
		return nil
	}
	return &v.V
}

// addExtraUnits adds the spec's own units.
func (m *machine) addExtraUnits() {
	for _, u := range m.Units.Items {
		m.addUnit(node.Unit{Name: u.Name.V, Contents: u.Contents.V, Enabled: ifSet(u.Enabled), Mask: u.Mask.V, At: u.At,
			DropIns: unitDropIns(u)})
	}
}

// planLaterUnits lets the first boot enable units that may come with a package. cloud-init runs its own commands
// before the packages are installed. Such a command fails if the unit is not there yet, and the whole first boot
// fails with it. cloud-init can disable a unit of the image, but a package may enable it again, so the first boot
// disables it once more. What Ignition sets also holds for units that come later.
func (m *machine) planLaterUnits() {
	if m.profile.Format.V != "cloud-init" {
		return
	}
	installs := m.profile.Packages.Manager.V != "" && !m.Packages.Preinstalled.V
	for i := range m.config.Units {
		switch u := &m.config.Units[i]; {
		case u.Contents != "" || u.Mask || u.Enabled == nil:
		case *u.Enabled:
			m.enabledLater, u.Enabled = append(m.enabledLater, u.Name), nil
		case installs:
			m.disabledLater = append(m.disabledLater, u.Name)
		}
	}
	m.config.Units = slices.DeleteFunc(m.config.Units, func(u node.Unit) bool {
		return slices.Contains(m.enabledLater, u.Name) && len(u.DropIns) == 0
	})
	if _, others := m.extraPackages(); len(others) > 0 {
		m.enabledLast, m.enabledLater = m.enabledLater, nil
	}
	m.conf.setList("UNITS_DISABLED", m.disabledLater)
	m.conf.setList("UNITS_ENABLED", m.enabledLater)
}

// planCommands notes the commands that run before and after kubeadm.
func (m *machine) planCommands() {
	m.conf.setList("COMMANDS_BEFORE_MOUNTS", decode.Strings(m.Commands.BeforeMounts))
	if _, others := m.extraPackages(); len(others) > 0 {
		for i, name := range others {
			others[i] = m.urlMirror().SpecURL(name)
		}
		m.commandsBefore = append(m.commandsBefore, installOthers(others))
	}
	if len(m.enabledLast) > 0 {
		units := " '" + strings.Join(m.enabledLast, "' '") + "'"
		m.commandsBefore = append(m.commandsBefore, "systemctl enable"+units+" && systemctl start --no-block"+units)
	}
	m.planHostPathDirs()
	m.commandsBefore = append(m.commandsBefore, decode.Strings(m.Commands.Before)...)
	m.conf.setList("COMMANDS_BEFORE", m.commandsBefore)
	// The rendezvous labels workers, and a dry run has no cluster.
	if labels := clusterLabels(m.Target); m.IsControlPlane() && !m.Cluster.Spec.Kubernetes.DryRun.V && len(labels) > 0 {
		label := "kubectl --kubeconfig /etc/kubernetes/admin.conf label --overwrite node " + m.Name.V
		for _, key := range slices.Sorted(maps.Keys(labels)) {
			label += " " + key + "=" + labels[key]
		}
		m.commandsAfter = append(m.commandsAfter, label)
	}
	m.commandsAfter = append(m.commandsAfter, decode.Strings(m.Commands.After)...)
	m.conf.setList("COMMANDS_AFTER", m.commandsAfter)
}
