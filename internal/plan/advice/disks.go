package advice

import (
	"regexp"
	"slices"
	"strings"

	"muster/internal/node"
	"muster/internal/plan"
	"muster/internal/spec"
)

var diskRules = []func(*checker, plan.Machine){ruleNoMountsOnOSDisk}

// Rule: system.mounts should not mount the node's OS disk, because the installer writes the OS image over that whole
// disk (a warning). A partition of the OS disk must be created by a unit or an earlier command. If the mount does not
// set format, this is only a warning, because the image may contain the partition.
func ruleNoMountsOnOSDisk(c *checker, m plan.Machine) {
	n := m.Target.Node
	if n == nil || !n.Disk.Set {
		return
	}
	const instead = `mount another disk, or see docs/boot/bare-metal.md, "Keep a data partition on the OS disk"`
	for _, f := range m.Target.System.Mounts.Items {
		switch {
		case f.Device.V == n.Disk.V:
			c.warn(f.At, instead, "%s is also the disk of %s, and no installer writes to a disk that the spec mounts", n.Disk.V, n.Name.V)
		case !plan.IsOnDisk(f.Device.V, n.Disk.V) || mayCreatePartitions(m):
		case f.Format.V:
			c.reportError(f.At, instead, "nothing creates the partition %s: the OS of %s uses that whole disk", f.Device.V, n.Name.V)
		default:
			c.warn(f.At, instead, "the partition %s exists only if the image has it: the OS of %s uses that whole disk",
				f.Device.V, n.Name.V)
		}
	}
}

var partitionToolPattern = regexp.MustCompile(`\b(s?[fg]disk|parted|repart)\b`)

// mayCreatePartitions reports whether a partitioning tool is mentioned in a unit, a file, or a command that runs
// before the mounts.
func mayCreatePartitions(m plan.Machine) bool {
	if slices.ContainsFunc(m.Target.CommandsBeforeMounts(),
		func(c spec.Value[string]) bool { return partitionToolPattern.MatchString(c.V) }) {
		return true
	}
	return slices.ContainsFunc(m.AllFiles(), func(f node.File) bool {
		// /etc/muster also holds the commands that run after the mounts.
		isMusters := f.Template != "" || strings.HasPrefix(f.Path, "/etc/muster/")
		return !isMusters && (partitionToolPattern.MatchString(f.Path) || partitionToolPattern.Match(f.Contents))
	})
}
