package advice

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/shell"
	"muster/internal/plan"
	"muster/internal/spec"
)

// systemRules are about units, commands and mounts that take away what the machine needs.
var systemRules = []func(*checker, plan.Machine){ruleUnitNeeded, ruleMountOverSystem, ruleFileSystemHides,
	ruleCommandStops, ruleCommandOverwrites}

// nodeUnits returns the units without which a machine is no node.
func nodeUnits(m plan.Machine) []string {
	return slices.Concat([]string{"kubelet.service", m.Runtime.Service}, m.Runtime.Needs)
}

// Rule: The kubelet and the container runtime are neither masked nor disabled. Neither are the units that set up the machine's network
// and find names (a warning).
func ruleUnitNeeded(c *checker, m plan.Machine) {
	for _, unit := range m.Target.Units.Items {
		name, off := unit.Name.V, unit.Enabled.At
		if unit.Mask.V {
			off = unit.Mask.At
		}
		switch {
		case !unit.Mask.V && (unit.Enabled.V || !unit.Enabled.Set):
		case slices.Contains(nodeUnits(m), name):
			c.refuse(off, "leave it out, and the unit too if it has nothing else",
				"a node of the cluster does not come up without %s", name)
		case slices.Contains(networkUnits(m), name):
			c.warn(unit.Name.At, "leave it out", "%s has no network, or finds no names, without %s after the next start", m.Config.Name,
				name)
		}
	}
}

// networkUnits returns the units that set up a machine's network and find names.
func networkUnits(m plan.Machine) []string {
	asksOwnServer := func(text string) bool { return strings.Contains(text, "resolv.conf") }
	otherNetwork := func(p spec.Value[string]) bool {
		return strings.HasPrefix(p.V, "ifupdown") || strings.HasPrefix(p.V, "network-manager")
	}
	switch {
	case m.Profile.OldKernel(): // CentOS 7 has network.service as well, and guides switch NetworkManager off
		return nil
	case m.Profile.NetworkManager():
		return []string{"NetworkManager.service"}
	case slices.ContainsFunc(m.Target.Files.Items, func(f spec.File) bool { return asksOwnServer(f.Path.V) }) ||
		slices.ContainsFunc(m.Target.Commands.BeforeKubeadm(), func(c spec.Value[string]) bool { return asksOwnServer(c.V) }):
		return nil
	case m.Profile.Packages.Manager.V == "", slices.ContainsFunc(m.Target.Packages.Extra.Items, otherNetwork): // it may have NetworkManager
		return []string{"systemd-resolved.service"}
	default:
		return []string{"systemd-resolved.service", "systemd-networkd.service"}
	}
}

// mountFolder finds the folder of a mount unit. It ignores one with a specifier (%), which only systemd can read.
var mountFolder = regexp.MustCompile(`(?m)^\s*Where\s*=\s*(/[^%\n]*?)\s*$`)

// Rule: No unit mounts a disk over the system's own folders, or over those with muster's files, which it hides (a warning).
func ruleMountOverSystem(c *checker, m plan.Machine) {
	needed := systemFolders(m, m.Profile.Format.V == "cloud-init") // which starts the unit when the system already runs
	for _, unit := range m.Target.Units.Items {
		folder := mountFolder.FindStringSubmatch(unit.Contents.V)
		if folder == nil || path.Ext(unit.Name.V) != ".mount" || folder[1] == "/" {
			continue
		}
		if hidden := firstInside(folder[1], needed); hidden != "" {
			c.warn(unit.Contents.At, "mount a folder below it, such as /var/lib/containerd, or put the disk into the image",
				"this hides %s, without which %s does not come up", hidden, m.Config.Name)
		}
	}
}

// Rule: No entry of mounts hides the system's own folders, a user's home, or a file of the document. All of them are there before it
// is mounted.
func ruleFileSystemHides(c *checker, m plan.Machine) {
	if len(m.Target.System.Mounts.Items) == 0 {
		return
	}
	needed := append(systemFolders(m, true), "/run/muster", m.Profile.Paths.CNIBin.V, cmp.Or(m.Profile.Paths.Bin.V, "/usr/local/bin"))
	for _, f := range m.Config.Files {
		needed = append(needed, f.Path)
	}
	for _, u := range m.Config.Users {
		needed = append(needed, "/home/"+u.Name)
	}
	for _, archive := range m.Target.Images.Preload.Items {
		needed = append(needed, archive.Path.V)
	}
	for _, f := range m.Target.System.Mounts.Items {
		if hidden := firstInside(f.Path.V, needed); hidden != "" && !c.reported[f.Path.Path] {
			c.reported[f.Path.Path] = true
			c.problems.Errorf(f.Path.At, "mount it at a folder that has nothing yet, such as /var/lib/containerd",
				"this hides %s, which is there before the file system is mounted", hidden)
		}
	}
}

// systemFolders returns folders that a machine needs. running adds those that get their files when the system runs.
func systemFolders(m plan.Machine, running bool) []string {
	folders := []string{"/usr/bin", "/etc/muster", m.Profile.Paths.Scripts.V}
	if running {
		folders = append(folders, "/var/lib/muster", "/var/lib/systemd")
	}
	return folders
}

// firstInside returns the first of some paths that is a folder or is in it, or "".
func firstInside(folder string, paths []string) string {
	for _, p := range paths {
		if strings.HasPrefix(p+"/", path.Clean(folder)+"/") {
			return p
		}
	}
	return ""
}

// Rule: No command disables or masks the kubelet, the container runtime, or the units that set up the machine's network
// and find names (a warning).
func ruleCommandStops(c *checker, m plan.Machine) {
	for _, command := range m.Target.Commands.All() {
		for _, words := range shell.Calls(command.V, "systemctl") {
			if len(words) == 0 || (words[0] != "disable" && words[0] != "mask") {
				continue
			}
			for _, unit := range slices.Concat(nodeUnits(m), networkUnits(m)) {
				if slices.Contains(words, unit) || slices.Contains(words, strings.TrimSuffix(unit, ".service")) {
					c.warn(command.At, "leave it out", "a node of the cluster does not come up without %s", unit)
				}
			}
		}
	}
}

// Rule: No command writes the container runtime's configuration, as guides do. muster has written it already (a warning).
func ruleCommandOverwrites(c *checker, m plan.Machine) {
	for _, command := range m.Target.Commands.All() {
		if !strings.Contains(command.V, m.Runtime.Config) { // most commands do not name it
			continue
		}
		if regexp.MustCompile(`(>|\btee( -a| --append)?) *` + regexp.QuoteMeta(m.Runtime.Config)).MatchString(command.V) {
			c.warn(command.At, "leave it out, and write settings as "+m.Runtime.Field,
				"muster has written %s on %s, and this replaces the file", m.Runtime.Config, m.Config.Name)
		}
	}
}
