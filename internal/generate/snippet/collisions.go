package snippet

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"gopkg.in/yaml.v3"

	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/plan"
	"muster/internal/render/ignition"
	"muster/internal/spec"
)

const keepOne = "keep one of the two"

// partsOf returns what a machine gets without its snippets, and the places in the spec that cause it.
func partsOf(m plan.Machine) map[string]spec.At {
	parts := map[string]spec.At{}
	variables := m.Variables()
	for _, file := range slices.Concat(variables["BINARY_PATHS"], variables["KEY_FILES"], variables["RENDEZVOUS_PROGRAM"]) {
		parts[file] = spec.At{}
	}
	for _, f := range m.Config.Files {
		parts[f.Path] = f.At
	}
	for _, p := range m.Config.Programs {
		parts[p.Path] = p.At
	}
	for _, l := range m.Config.Symlinks {
		parts[l.Path] = l.At
	}
	for _, u := range m.Config.Units {
		for _, f := range u.Files() {
			parts[f.Path] = u.At
		}
		if u.Mask {
			parts[node.UnitFolder+u.Name] = u.At
		}
	}
	for _, f := range m.Target.Files.Items {
		parts[f.Path.V] = f.At
	}
	for _, u := range m.Config.Users {
		parts["user:"+u.Name] = u.At
	}
	for _, f := range m.Target.System.Mounts.Items {
		parts["mount:"+f.Path.V] = f.At
	}
	return parts
}

// checkAgainst reports where the snippet and the rest of a machine's plan say different things. own is partsOf(m).
func (s *snippet) checkAgainst(c *spec.Cluster, m plan.Machine, own map[string]spec.At) {
	for _, p := range s.parts {
		if strings.HasPrefix(p.name, "/") {
			s.checkPath(m, own, p)
		} else if at, taken := own[p.name]; taken {
			s.collides(p.at, at, keepOne, "has the "+strings.Replace(p.name, ":", " ", 1)+" too")
		}
	}
	if s.isButane() {
		s.checkUnits(m)
		s.checkArguments(c, m)
		return
	}
	s.checkSettings(c, m)
	s.checkHostName(m)
	s.checkUpdates(m)
}

// nameOf names a place in the spec, in the form that generate.Layers moves to the right file.
func (s *snippet) nameOf(at spec.At) string {
	if !at.Known() || !strings.HasPrefix(at.Path, "spec") {
		return "Muster"
	}
	return fmt.Sprintf("%s (%s:%d)", at.Path, s.set.specFile, at.Line)
}

func (s *snippet) collides(n *yaml.Node, other spec.At, instead, does string) {
	s.errorf(n, instead, "%s %s", s.nameOf(other), does)
}

// fieldFor returns what to write in place of one of Muster's files.
func fieldFor(m plan.Machine, file string, at spec.At) string {
	switch {
	case file == m.Runtime.Config:
		return "use " + m.Runtime.Field
	case file == plan.SysctlFile:
		return "use system.sysctl"
	case strings.HasPrefix(file, "/etc/modules-load.d/"):
		return "use system.modules"
	case at.Known():
		return cmp.Or(spec.ManagedPathAdvice(file), keepOne)
	case strings.HasPrefix(file, node.UnitFolder):
		return "use a drop-in with another name"
	}
	return cmp.Or(spec.ManagedPathAdvice(file), "remove it, or choose another path")
}

func (s *snippet) checkPath(m plan.Machine, own map[string]spec.At, p part) {
	file, isFolder := strings.CutSuffix(p.name, "/")
	for _, other := range slices.Sorted(maps.Keys(own)) {
		switch at := own[other]; {
		case other == file && !isFolder:
			s.collides(p.at, at, fieldFor(m, file, at), "writes "+file+" too")
		case strings.HasPrefix(p.name, other+"/") && !slices.Contains(m.Variables()["BINARY_PATHS"], other), // or an archive's folder
			strings.HasPrefix(other, p.name+"/"):
			s.collides(p.at, at, "choose another path", "writes "+other+", and one of the two would have to be a directory")
		}
	}
	if s.isButane() && ignition.IsReservedPath(file) {
		s.collides(p.at, spec.At{}, "choose another name", "keeps "+file+" for its own files")
	}
	switch {
	case file == "/etc/cloud/cloud-init.disabled":
		s.programErrorf(p.at, "remove it: Muster writes it after the join", "cloud-init would stop before it starts Muster")
	case s.isButane() && m.Config.Network != nil && configuresNIC.MatchString(file):
		s.warnf(p.at, "configure this NIC there "+
			"too", "%s configures NICs too, and only one file applies to a NIC", s.nameOf(m.Target.Network.At))
	}
}

var configuresNIC = regexp.MustCompile(`^/etc/.*\.(network|nmconnection)$`)

// checkUnits refuses another state of a unit than the plan has or needs.
func (s *snippet) checkUnits(m plan.Machine) {
	for _, unit := range items(s.root, "systemd", "units") {
		name := decode.Child(unit, "name")
		enabled := decode.Child(unit, "enabled")
		mask := decode.Child(unit, "mask")
		isOff := isFalse(enabled) || isTrue(mask)
		if isOff && strings.HasPrefix(name.Value, "muster") {
			s.collides(name, spec.At{}, "remove it", "needs "+name.Value)
		}
		for _, own := range m.Config.Units {
			switch isOn := own.Enabled != nil && *own.Enabled; {
			case own.Name != name.Value, own.Name == m.Runtime.Service, own.Name == "kubelet.service": // package advice checks these two
			case isOn && isOff, own.Contents != "" && isTrue(mask):
				s.collides(name, own.At, "set its state under units", "uses "+own.Name)
			case own.Mask && isFalse(mask), (own.Mask || own.Enabled != nil) && !isOn && isTrue(enabled):
				s.collides(name, own.At, "set its state under units", "switches "+own.Name+" off")
			}
		}
	}
}

func (s *snippet) checkArguments(c *spec.Cluster, m plan.Machine) {
	arguments := decode.Child(s.root, "kernel_arguments")
	for _, argument := range items(arguments, "should_not_exist") {
		if slices.Contains(m.Config.KernelArguments, argument.Value) {
			s.collides(argument, m.Target.System.KernelArguments.At, keepOne, "adds this argument")
		}
	}
	n := m.Target.Node
	if c.Spec.PXE.BaseURL.Set && (n == nil || (n.MAC.Set && !n.Disk.Set)) && !isEmpty(arguments) {
		s.programErrorf(arguments, "use system.kernelArguments",
			"%s runs from memory, where Ignition fails because there is no boot loader",
			m.Config.Name)
	}
}

// checkSettings compares the keys of cloud-config with the fields that mean the same.
func (s *snippet) checkSettings(c *spec.Cluster, m plan.Machine) {
	t := m.Target
	for key, value := range decode.Pairs(s.root) {
		switch name := key.Value; {
		case isEmpty(value):
		case name == "timezone" && t.System.Timezone.Set && t.System.Timezone.V != value.Value:
			s.collides(key, t.System.Timezone.At, keepOne, "sets another time zone")
		case name == "ntp" && t.System.NTP.Known() && !isFalse(decode.Child(value, "enabled")):
			s.collides(key, t.System.NTP.At, keepOne, "configures the time service too")
		case name == "swap" && t.System.Swap.V == "disabled" && createsSwap(value):
			s.collides(key, t.System.Swap.At, "set system: {swap: keep}", "disables swap")
		case name == "packages" && (c.Spec.AirGapped.Known() || t.System.Proxy.Known() || m.DisablesOtherSources()):
			s.warnf(key, "move them to packages.extra", "cloud-init installs these before Muster has set up the spec's proxy and mirrors")
		}
	}
}

var zeroSize = regexp.MustCompile(`^(0+[A-Za-z]*)?$`)

// createsSwap follows handle_swapcfg in cloud-init's cc_mounts.py, which needs a size and a file name. The name has a default.
func createsSwap(swap *yaml.Node) bool {
	size := decode.Child(swap, "size")
	name := decode.Child(swap, "filename")
	hasName := name.IsZero() || (!isEmpty(name) && name.Value != "")
	return hasName && !isEmpty(size) && !isFalse(size) && !zeroSize.MatchString(size.Value)
}

// checkUpdates is about cloud-init's package upgrade, and the reboot that any of the machine's snippets may enable for it.
func (s *snippet) checkUpdates(m plan.Machine) {
	reboots := slices.ContainsFunc(s.set.ofTarget[m.Target.At.Path], func(other *snippet) bool {
		return other.root != nil &&
			(isTrue(decode.Child(other.root, "package_reboot_if_required")) || isTrue(decode.Child(other.root, "apt_reboot_if_required")))
	})
	for key, value := range decode.Pairs(s.root) {
		upgrades := (key.Value == "package_upgrade" || key.Value == "apt_upgrade") && !isEmpty(value) && !isFalse(value)
		if upgrades && !reboots && !m.Target.Packages.Upgrade.V {
			s.warnf(key, "set packages: {upgrade: true} in the spec",
				"after these updates %s joins with its old kernel", m.Config.Name)
		}
	}
	for _, entry := range items(s.root, "write_files") {
		if appends := decode.Child(entry, "append"); reboots && isTrue(appends) && !isTrue(decode.Child(entry, "defer")) {
			s.noticef(appends, "add defer: true to the file, or replace package_reboot_if_required with the spec's packages.upgrade",
				"if cloud-init reboots after its updates, it appends this text a second time")
		}
	}
}
