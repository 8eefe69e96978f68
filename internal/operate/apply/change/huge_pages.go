package change

import (
	"regexp"
	"slices"

	"muster/internal/plan"
)

var hugePages = regexp.MustCompile(`(?m)^vm[./]nr_hugepages(?:_mempolicy)? *= *(\d+)`)

// NewHugePages returns the number of huge pages if system.sysctl changes it, or "". The kubelet counts them only when it
// starts.
func (m *Machine) NewHugePages() string {
	is := hugePages.FindStringSubmatch(string(m.Files[plan.SysctlFile].Contents))
	if !m.Needs(Sysctl) || is == nil || slices.Equal(is, hugePages.FindStringSubmatch(m.Observed[plan.SysctlFile])) {
		return ""
	}
	return is[1]
}

// RecountsHugePages reports whether the kubelet restarts for NewHugePages. With the static memory manager it would not
// start until the machine has rebooted.
func (m *Machine) RecountsHugePages() bool {
	return m.NewHugePages() != "" && m.Desired[plan.MemoryManagerDropIn] == ""
}
