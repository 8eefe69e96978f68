package status

import (
	"cmp"
	"io"
	"maps"
	"slices"

	"muster/internal/rendezvous"
)

// NodeReadiness maps each Node's name to whether the Node is Ready. It returns nil if no API server responds.
func (v ClusterView) NodeReadiness() map[string]bool {
	for _, h := range v.ControlPlanes {
		if h.Ready != nil {
			return h.Ready
		}
	}
	return nil
}

// nodeRecord returns a node's record from the store, or the zero value.
func (v ClusterView) nodeRecord(name string) rendezvous.Node {
	for i := range v.Nodes {
		if v.Nodes[i].Name == name {
			return v.Nodes[i]
		}
	}
	return rendezvous.Node{}
}

// poolName returns the pool of a machine, or "". After a restore, only the Node's label names the pool.
func (v ClusterView) poolName(name string) string {
	return cmp.Or(v.nodeRecord(name).Pool, v.Marks[name].Pool)
}

// poolMachines returns the names of a pool's machines that have a Node.
func (v ClusterView) poolMachines(pool string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(v.NodeReadiness())), func(name string) bool { return v.poolName(name) != pool })
}

// WithoutDepartedMachines returns a copy of the view without the machines that have left the cluster, whose records
// stay in the store. If no API server responds, departures are unknown and the view is unchanged.
func (v ClusterView) WithoutDepartedMachines(e ExpectedCluster) ClusterView {
	ready := v.NodeReadiness()
	if ready == nil || v.Failure != nil {
		return v
	}
	placed := map[string]bool{}
	for _, p := range v.Pools {
		for _, name := range p.Members {
			placed[name] = true
		}
	}
	v.Nodes = slices.DeleteFunc(slices.Clone(v.Nodes), func(n rendezvous.Node) bool {
		if _, exists := ready[n.Name]; exists || slices.Contains(e.Nodes, n.Name) {
			return false
		}
		if n.Pool != "" {
			return n.Closed || !placed[n.Name] // A pool member with an open record is still joining.
		}
		return !n.Revoked && n.Machine == "" && (n.Closed || n.Reopened > 0)
	})
	v.Pools = slices.Clone(v.Pools)
	for _, p := range e.Pools {
		recorded := slices.ContainsFunc(v.Pools, func(r rendezvous.PoolRecord) bool { return r.Name == p.Name })
		if !recorded && len(v.poolMachines(p.Name)) > 0 {
			v.Pools = append(v.Pools, rendezvous.PoolRecord{Name: p.Name})
		}
	}
	for i, p := range v.Pools {
		v.Pools[i].Members = v.poolMachines(p.Name)
		v.Pools[i].Counted = false // Counted is internal to the rendezvous.
	}
	return v
}

// WriteTable writes a table with one row for each machine and pool, including a READY column.
func (v ClusterView) WriteTable(w io.Writer) error {
	ready := v.NodeReadiness()
	v.Remarks = v.remarksWithMaintenance()
	return v.WriteTableWithReady(w, func(name string) string {
		switch {
		case ready == nil:
			return "?"
		case ready[name]:
			return "yes"
		}
		return "no"
	})
}
