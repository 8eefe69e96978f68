package generate

import (
	"fmt"

	"muster/internal/decode"
	"muster/internal/plan"
)

// describeOSDisk returns the settings that select the disk for a node's OS, or nil if it has none or cannot boot from
// the network. They decide which disk gen serve erases, but are in no boot config, so reviews would not show a change.
func describeOSDisk(m plan.Machine) (text []byte) {
	node := m.Target.Node
	if node == nil || !node.MAC.Set || m.Installation != nil {
		return nil
	}
	if node.Disk.Set {
		return fmt.Appendf(nil, "disk: %s\n", node.Disk.V)
	}
	decode.Walk(&m.Target.DiskSelector, func(part decode.Part) bool {
		value, isSet := part.Scalar()
		if isSet {
			text = fmt.Appendf(text, "diskSelector.%s: %v\n", part.Keys[0], value)
		}
		return true
	})
	return text
}
