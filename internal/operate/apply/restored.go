package apply

import (
	"context"

	"muster/internal/operate/kubeapi"
)

// Restored is a cluster that was restored from a backup of its earlier secrets.
type Restored struct {
	API *kubeapi.Client
	// User is the caller, who keeps access.
	User string
	// Fingerprint and CA belong to the current secrets.
	Fingerprint string
	CA          []byte
	// OldCA and OldSalt belong to the backup's secrets.
	OldCA, OldSalt []byte
	Say            func(format string, args ...any)
}

// FinishRotation revokes the backup's kubeconfigs and join tokens, and records its secrets as retired.
func (r Restored) FinishRotation(ctx context.Context) error {
	asked := &request{Config: Config{Salt: r.OldSalt}}
	if err := asked.readSecretsRecord(ctx, r.API); err != nil {
		return err
	}
	started := asked.stored.started(asked.Salt, r.Fingerprint, r.CA, r.OldCA)
	if err := (revoker{r.API, r.User, r.Say}).revokeAll(ctx); err != nil {
		return err
	}
	r.Say("revoked the backup's kubeconfigs and join tokens")
	return started.finished().save(ctx, r.API)
}
