package change

import (
	"regexp"
	"slices"

	"muster/internal/plan"
)

var hugePagesPattern = regexp.MustCompile(`(?m)^vm[./]nr_hugepages(?:_mempolicy)? *= *(\d+)`)

// NewHugePages returns the new number of huge pages if system.sysctl changes it, or "". The kubelet counts huge pages
// only when it starts.
func (m *MachineDiff) NewHugePages() string {
	is := hugePagesPattern.FindStringSubmatch(string(m.Files[plan.SysctlFile].Contents))
	if !m.HasEffect(EffectSysctl) || is == nil || slices.Equal(is, hugePagesPattern.FindStringSubmatch(m.Observed[plan.SysctlFile])) {
		return ""
	}
	return is[1]
}

// RestartsKubeletForHugePages reports whether the kubelet is restarted to detect a new number of huge pages. It is
// false with the static memory manager, because the kubelet would then fail to start until the next reboot.
func (m *MachineDiff) RestartsKubeletForHugePages() bool {
	return m.NewHugePages() != "" && m.Desired[plan.MemoryManagerDropIn] == ""
}
