package plan

import (
	"fmt"
	"strings"
)

const offloadUdevRule = `ACTION=="add|move", SUBSYSTEM=="net", KERNEL=="%[1]s", RUN+="/usr/sbin/ethtool -K %[1]s%[2]s"` + "\n"

// planOffload adds udev rules that run ethtool whenever an interface appears or is renamed. udev also covers the CNI
// plugin's interfaces, and works with any network manager. The step prepare/offload handles interfaces that already
// exist.
func (m *machine) planOffload() {
	var rules strings.Builder
	var calls []string
	for _, o := range m.System.Offload.Items {
		features := ""
		for _, f := range o.Features.Entries {
			state := "off"
			if f.Value.V {
				state = "on"
			}
			features += " " + f.Key + " " + state
		}
		if features == "" {
			m.problems.Errorf(o.Features.At, "add one, such as {tx-checksum-ip-generic: false}", "there is no feature")
		}
		for _, name := range o.Interfaces.Items {
			calls = append(calls, name.V+features)
			fmt.Fprintf(&rules, offloadUdevRule, name.V, features)
		}
	}
	if len(calls) > 0 {
		m.addText("/etc/udev/rules.d/90-muster-offload.rules", rules.String(), m.System.Offload.At)
		m.conf.setList("OFFLOAD", calls)
	}
}
