package change

import (
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/plan"
)

// HoldBack keeps the files that the cluster's configuration needs after the run. That may differ from the spec's: people
// edit it, and a run with some control planes leaves it as it is.
func (m *Machine) HoldBack(needs []plan.RequiredPath) (notApplied []string) {
	m.Differences = slices.DeleteFunc(m.Differences, func(d Difference) bool {
		held := slices.ContainsFunc(needs, func(n plan.RequiredPath) bool {
			return (n.Path == d.Key && (d.Is == "" || n.Flag == "encryption-provider-config")) ||
				(d.Is == "" && strings.HasPrefix(d.Key, n.Path+"/") && !slices.Contains(m.Immutable.Needs, n))
		})
		if held {
			notApplied = append(notApplied, d.Key+" stays as it is while the ConfigMap kubeadm-config names it")
		}
		return held
	})
	return notApplied
}

var (
	namesNICs  = regexp.MustCompile(`^(net\.ifnames|biosdevname|net\.naming.scheme|ifname|ip)(=|$)`)
	findsDisk  = regexp.MustCompile(`^(root|rd\.(lvm|luks|md|multipath|iscsi))`)
	tunnelRule = regexp.MustCompile(`(udp dport|l4proto) (\{[^}]*|\S+)`)
)

// argumentsCutOff reports whether the kernel's arguments change the network or the way to the disk. No undo would run.
func (m *Machine) argumentsCutOff() bool {
	was, is := Items(m.LastApplied["var:KERNEL_ARGUMENTS"]), m.Conf.List("KERNEL_ARGUMENTS")
	dropped := pick.Without(was, is)
	return slices.ContainsFunc(dropped, findsDisk.MatchString) ||
		slices.ContainsFunc(append(pick.Without(is, was), dropped...), namesNICs.MatchString)
}

// ClosedTunnels returns the UDP ports and the protocols that the firewall stops letting in.
func (m *Machine) ClosedTunnels() []string {
	closed := slices.DeleteFunc(m.Removed("FIREWALL_PORTS"), func(port string) bool { return !strings.HasSuffix(port, "/udp") })
	if table := "/etc/muster/firewall.nft"; m.Changes(table) {
		closed = append(closed, pick.Without(tunnelsIn(m.Observed[table]), tunnelsIn(string(m.Files[table].Contents)))...)
	}
	return append(closed, m.Removed("FIREWALL_PROTOCOLS")...)
}

func tunnelsIn(table string) (open []string) {
	for _, rule := range tunnelRule.FindAllStringSubmatch(table, -1) {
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
func (m *Machine) PostponeNewUnits() (names []string) {
	for _, d := range m.Differences {
		if name := unitOf(d.Key); d.Effect == Units && d.Key == "unit:"+name && d.Is == "enabled" {
			names = append(names, name)
		}
	}
	m.Differences = slices.DeleteFunc(m.Differences, func(d Difference) bool {
		return d.Effect == Units && slices.Contains(names, unitOf(d.Key))
	})
	return names
}

// unitOf returns the name of the unit to which a state, a unit file or a drop-in belongs.
func unitOf(key string) string {
	name := strings.TrimPrefix(strings.TrimPrefix(key, "unit:"), units)
	name, _, _ = strings.Cut(name, ".d/")
	return name
}

// Postpone leaves the differences of an effect to a later run.
func (m *Machine) Postpone(e *Effect) {
	m.Differences = slices.DeleteFunc(m.Differences, func(d Difference) bool { return d.Effect == e })
}
