package generate

import (
	"muster/internal/base/problem"
	"muster/internal/generate/netboot"
	"muster/internal/plan"
)

// Served returns what gen serve has at a base URL for a machine of a Result that boots through iPXE.
func Served(m plan.Machine, base string, problems *problem.List) (netboot.Served, error) {
	doc, err := encodeAs(m, m.Config)
	if err != nil {
		return netboot.Served{}, err
	}
	return netboot.ForMachine(m, doc, base, encodeAs, problems)
}
