package secrets

import "encoding/hex"

// NetbootURLToken derives the secret part of the URLs at which gen serve has the files of one node or pool. It outlasts a restart
// of gen, and nothing else follows from it.
func (b *Bundle) NetbootURLToken(cluster, machine, mac string) string {
	return hex.EncodeToString(b.derive(16, cluster, "network boot", machine, mac))
}
