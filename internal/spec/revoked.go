package spec

import (
	"regexp"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/rendezvous"
)

// nodeOrPoolDirPattern matches the name of a credential: nodes/NAME or pools/NAME.
var nodeOrPoolDirPattern = regexp.MustCompile(`^(nodes|pools)/[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$`)

// Revocations returns the nodes and pools in spec.revoked, sorted and without duplicates.
func (c *Cluster) Revocations() (r rendezvous.Revocations) {
	for _, dir := range slices.Compact(slices.Sorted(slices.Values(decode.Strings(c.Spec.Revoked)))) {
		if name, isPool := strings.CutPrefix(dir, "pools/"); isPool {
			r.Pools = append(r.Pools, name)
		} else {
			r.Nodes = append(r.Nodes, strings.TrimPrefix(dir, "nodes/"))
		}
	}
	return r
}
