package fake

import (
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/pick"
)

// voters are the members of etcd or of the store that vote.
type voters struct {
	of          string
	all, living []string
}

func (c *Cluster) etcd() voters {
	group := voters{of: "etcd"}
	for _, member := range c.Members {
		if member["isLearner"] == true {
			continue
		}
		name := fmt.Sprint(member["name"])
		group.all = append(group.all, name)
		if m := c.Machines[name]; m != nil && !m.isOff() && strings.Contains(m.Answers["etcd"], `"true"`) {
			group.living = append(group.living, name)
		}
	}
	return group
}

func (c *Cluster) store() voters {
	all := c.namesWhere(func(m *Machine) bool { return m.isPlane() && !slices.Contains(c.Revoked, m.name()) })
	living := pick.Where(all, func(name string) bool { return !c.Machines[name].isOff() && !c.Machines[name].StoreIsDown })
	return voters{"the store", all, living}
}

func (v voters) others(name string) (all, living int) {
	return len(pick.Without(v.all, []string{name})), len(pick.Without(v.living, []string{name}))
}

func (v voters) survivesLoss(name string) bool {
	all, living := v.others(name)
	return !slices.Contains(v.living, name) || 2*living > all
}

// survivesRestart accepts the pause that one or two healthy members cannot avoid.
func (v voters) survivesRestart(name string) bool {
	all, living := v.others(name)
	return !slices.Contains(v.living, name) || living == all || 2*living > all+1
}
