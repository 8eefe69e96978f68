package change

import (
	"encoding/json"

	"muster/internal/base/pick"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/config"
)

const revokedFile = config.RevokedPath

// droppedRevocations returns the nodes and pools that the machine's list has, and the plan's does not.
func (m *MachineDiff) droppedRevocations() ([]string, error) {
	text, exists := m.Observed[revokedFile]
	if !exists { // an empty list has no file
		return nil, nil
	}
	var has, planned rendezvous.Revocations
	if err := json.Unmarshal([]byte(text), &has); err != nil {
		return nil, err
	}
	_ = json.Unmarshal(m.Files[revokedFile].Contents, &planned) // the plan has encoded it, or has none
	return append(pick.Without(has.Nodes, planned.Nodes), pick.Without(has.Pools, planned.Pools)...), nil
}
