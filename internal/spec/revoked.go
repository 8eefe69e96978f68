package spec

import (
	"regexp"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/rendezvous"
)

// machineFolder has the names that credentials can have.
var machineFolder = regexp.MustCompile(`^(nodes|pools)/[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$`)

// Revocations returns the names in spec.revoked, sorted and each once.
func (c *Cluster) Revocations() (r rendezvous.Revocations) {
	for _, folder := range slices.Compact(slices.Sorted(slices.Values(decode.Strings(c.Spec.Revoked)))) {
		if name, isPool := strings.CutPrefix(folder, "pools/"); isPool {
			r.Pools = append(r.Pools, name)
		} else {
			r.Nodes = append(r.Nodes, strings.TrimPrefix(folder, "nodes/"))
		}
	}
	return r
}
