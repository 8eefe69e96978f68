package change

import (
	"slices"
	"strings"

	"muster/internal/plan"
)

// HoldBack keeps the files that the cluster's configuration needs after the run. That may differ from the spec's: people
// edit it, and a run with some control planes leaves it as it is.
func (m *Machine) HoldBack(needs []plan.Need) (notApplied []string) {
	m.Differences = slices.DeleteFunc(m.Differences, func(d Difference) bool {
		held := slices.ContainsFunc(needs, func(n plan.Need) bool {
			return n.Path == d.Key && (d.Is == "" || n.Flag == "encryption-provider-config") ||
				d.Is == "" && strings.HasPrefix(d.Key, n.Path+"/") && !slices.Contains(m.Lasting.Needs, n)
		})
		if held {
			notApplied = append(notApplied, d.Key+" stays as it is while the ConfigMap kubeadm-config names it")
		}
		return held
	})
	return notApplied
}

// Postpone leaves the differences of an effect to a later run.
func (m *Machine) Postpone(e *Effect) {
	m.Differences = slices.DeleteFunc(m.Differences, func(d Difference) bool { return d.Effect == e })
}
