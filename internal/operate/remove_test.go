package operate

import (
	"testing"
	"time"

	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
)

// A record without a machine was made from the cluster's Nodes, as in a restore.
func TestPoolOfANameThatWasFreed(t *testing.T) {
	for _, before := range []rendezvous.Node{{Machine: "a", Pool: "burst"}, {Machine: "a"}, {}} {
		record := before
		record.Role = credential.Worker
		record.Close(time.Now())
		record.Reopen(time.Now())
		if pool, unknown := poolFromRecord(record); pool != before.Pool || unknown != (before.Machine == "") {
			t.Errorf("%+v: the pool is %q, unknown: %v", before, pool, unknown)
		}
	}
}
