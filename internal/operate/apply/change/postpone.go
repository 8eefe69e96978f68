package change

import (
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/plan"
)

// PostponeRequiredFiles drops the differences that would delete a file, or change an encryption configuration, that
// kubeadm-config still needs after the run. That ConfigMap may differ from the spec: users edit it, and a run without
// all control planes does not update it.
func (m *MachineDiff) PostponeRequiredFiles(needs []plan.RequiredHostPath) (notApplied []string) {
	m.Differences = slices.DeleteFunc(m.Differences, func(d Difference) bool {
		held := slices.ContainsFunc(needs, func(n plan.RequiredHostPath) bool {
			return (n.Path == d.Key && (d.New == "" || n.Flag == "encryption-provider-config")) ||
				(d.New == "" && strings.HasPrefix(d.Key, n.Path+"/") && !slices.Contains(m.Immutable.RequiredPaths, n))
		})
		if held {
			notApplied = append(notApplied, d.Key+" stays as it is while the ConfigMap kubeadm-config names it")
		}
		return held
	})
	return notApplied
}

var (
	nicArgumentPattern      = regexp.MustCompile(`^(net\.ifnames|biosdevname|net\.naming.scheme|ifname|ip)(=|$)`)
	rootDiskArgumentPattern = regexp.MustCompile(`^(root|rd\.(lvm|luks|md|multipath|iscsi))`)
)

// hasRiskyKernelArgumentChange reports whether the new kernel arguments could change the NICs' names or settings, or
// hide the root disk. Such a machine might not boot or be reachable, so no rollback would run.
func (m *MachineDiff) hasRiskyKernelArgumentChange() bool {
	was, is := ParseBashValues(m.LastApplied["var:KERNEL_ARGUMENTS"]), m.Conf.List("KERNEL_ARGUMENTS")
	dropped := pick.Without(was, is)
	return slices.ContainsFunc(dropped, rootDiskArgumentPattern.MatchString) ||
		slices.ContainsFunc(append(pick.Without(is, was), dropped...), nicArgumentPattern.MatchString)
}

// PostponeNewUnits drops the differences of the units that this run would enable and start, so that a later run
// applies them. It returns the units' names.
func (m *MachineDiff) PostponeNewUnits() (names []string) {
	for _, d := range m.Differences {
		if name := unitNameForKey(d.Key); d.Effect == EffectUnits && d.Key == "unit:"+name && d.New == "enabled" {
			names = append(names, name)
		}
	}
	m.Differences = slices.DeleteFunc(m.Differences, func(d Difference) bool {
		return d.Effect == EffectUnits && slices.Contains(names, unitNameForKey(d.Key))
	})
	return names
}

// unitNameForKey returns the name of the systemd unit for a record key, which is a unit state, a unit file or a
// drop-in.
func unitNameForKey(key string) string {
	name := strings.TrimPrefix(strings.TrimPrefix(key, "unit:"), unitDir)
	name, _, _ = strings.Cut(name, ".d/")
	return name
}

// Postpone drops all differences with the given effect, so that a later run applies them.
func (m *MachineDiff) Postpone(e *Effect) {
	m.Differences = slices.DeleteFunc(m.Differences, func(d Difference) bool { return d.Effect == e })
}
