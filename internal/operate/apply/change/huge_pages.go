package change

import (
	"regexp"
	"slices"

	"muster/internal/plan"
)

var hugePagesPattern = regexp.MustCompile(`(?m)^vm[./]nr_hugepages(?:_mempolicy)? *= *(\d+)`)

// NewHugePages returns the number of huge pages if system.sysctl changes it, or "". The kubelet counts them only when it
// starts.
func (m *MachineDiff) NewHugePages() string {
	is := hugePagesPattern.FindStringSubmatch(string(m.Files[plan.SysctlFile].Contents))
	if !m.HasEffect(EffectSysctl) || is == nil || slices.Equal(is, hugePagesPattern.FindStringSubmatch(m.Observed[plan.SysctlFile])) {
		return ""
	}
	return is[1]
}

// RestartsKubeletForHugePages reports whether the kubelet restarts for NewHugePages. With the static memory manager it would not
// start until the machine has rebooted.
func (m *MachineDiff) RestartsKubeletForHugePages() bool {
	return m.NewHugePages() != "" && m.Desired[plan.MemoryManagerDropIn] == ""
}
