package change

import (
	"encoding/json"

	"muster/internal/base/pick"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/config"
)

const revokedFile = config.RevokedPath

// droppedRevocations returns the nodes and pools that are in the machine's revocation list, but not in the planned
// list.
func (m *MachineDiff) droppedRevocations() ([]string, error) {
	text, exists := m.Observed[revokedFile]
	if !exists { // the file does not exist while the list is empty
		return nil, nil
	}
	var has, planned rendezvous.Revocations
	if err := json.Unmarshal([]byte(text), &has); err != nil {
		return nil, err
	}
	_ = json.Unmarshal(m.Files[revokedFile].Contents, &planned) // ignore the error: the planned file is valid JSON or absent
	return append(pick.Without(has.Nodes, planned.Nodes), pick.Without(has.Pools, planned.Pools)...), nil
}
