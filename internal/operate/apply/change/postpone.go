package change

import (
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/plan"
)

// PostponeRequiredFiles keeps the files that the cluster's configuration needs after the run. That may differ from the spec's: people
// edit it, and a run with some control planes leaves it as it is.
func (m *MachineDiff) PostponeRequiredFiles(needs []plan.RequiredPath) (notApplied []string) {
	m.Differences = slices.DeleteFunc(m.Differences, func(d Difference) bool {
		held := slices.ContainsFunc(needs, func(n plan.RequiredPath) bool {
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
	tunnelRulePattern       = regexp.MustCompile(`(udp dport|l4proto) (\{[^}]*|\S+)`)
)

// hasRiskyKernelArgumentChange reports whether the kernel's arguments change the network or the way to the disk. No undo would run.
func (m *MachineDiff) hasRiskyKernelArgumentChange() bool {
	was, is := ParseBashValues(m.LastApplied["var:KERNEL_ARGUMENTS"]), m.Conf.List("KERNEL_ARGUMENTS")
	dropped := pick.Without(was, is)
	return slices.ContainsFunc(dropped, rootDiskArgumentPattern.MatchString) ||
		slices.ContainsFunc(append(pick.Without(is, was), dropped...), nicArgumentPattern.MatchString)
}

// ClosedTunnelPorts returns the UDP ports and the protocols that the firewall stops letting in.
func (m *MachineDiff) ClosedTunnelPorts() []string {
	closed := slices.DeleteFunc(m.RemovedItems("FIREWALL_PORTS"), func(port string) bool { return !strings.HasSuffix(port, "/udp") })
	if table := "/etc/muster/firewall.nft"; m.ChangesKey(table) {
		closed = append(closed, pick.Without(parseTunnelPorts(m.Observed[table]), parseTunnelPorts(string(m.Files[table].Contents)))...)
	}
	return append(closed, m.RemovedItems("FIREWALL_PROTOCOLS")...)
}

func parseTunnelPorts(table string) (open []string) {
	for _, rule := range tunnelRulePattern.FindAllStringSubmatch(table, -1) {
		for item := range strings.SplitSeq(rule[2], ",") {
			item = strings.Trim(item, "{ ")
			if rule[1] != "l4proto" {
				item += "/udp"
			}
			open = append(open, item)
		}
	}
	return open
}

// PostponeNewUnits leaves the units that this run would enable and start to a later run, and returns their names.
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

// unitNameForKey returns the name of the unit to which a state, a unit file or a drop-in belongs.
func unitNameForKey(key string) string {
	name := strings.TrimPrefix(strings.TrimPrefix(key, "unit:"), unitDir)
	name, _, _ = strings.Cut(name, ".d/")
	return name
}

// Postpone leaves the differences of an effect to a later run.
func (m *MachineDiff) Postpone(e *Effect) {
	m.Differences = slices.DeleteFunc(m.Differences, func(d Difference) bool { return d.Effect == e })
}
