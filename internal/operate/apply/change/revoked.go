package change

import (
	"encoding/json"

	"muster/internal/rendezvous"
	"muster/internal/rendezvous/config"
)

const revokedFile = config.RevokedPath

// droppedRevocations returns the nodes and pools that the machine's list has, and the plan's does not.
func (m *Machine) droppedRevocations() []string {
	var has, planned rendezvous.Revocations
	_ = json.Unmarshal([]byte(m.Observed[revokedFile]), &has) // an empty list has no file
	_ = json.Unmarshal(m.Files[revokedFile].Contents, &planned)
	return append(Without(has.Nodes, planned.Nodes), Without(has.Pools, planned.Pools)...)
}
