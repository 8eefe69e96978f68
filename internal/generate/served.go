package generate

import (
	"muster/internal/netboot"
	"muster/internal/plan"
	"muster/internal/problem"
)

// Served returns what gen serve has at a base URL for a machine of a Result that boots through iPXE. cluster tells its
// cluster from others.
func Served(m plan.Machine, base, cluster string, problems *problem.List) (netboot.Served, error) {
	doc, err := encodeAs(m, m.Config)
	if err != nil {
		return netboot.Served{}, err
	}
	return netboot.Alone(m, doc, base, cluster, encodeAs, problems)
}
