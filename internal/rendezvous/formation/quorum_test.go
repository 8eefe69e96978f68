package formation_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
)

// The last control planes are off, and cp1 is revoked. If that is refused, the way out that the refusal names works at once.
func TestRevokeKeepsTheQuorum(t *testing.T) {
	operator := rendezvous.Identity{Cluster: "c", Role: credential.Operator, Name: "operator"}
	for _, c := range []struct {
		size, off int

		refused bool
	}{{2, 0, false}, {3, 0, false}, {3, 1, true}, {4, 1, false}, {5, 1, false}, {5, 2, true}} {
		t.Run(fmt.Sprintf("%d of %d are off", c.off, c.size), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := grown(t, c.size, c.size, func(*host) {})
				for _, h := range w.hosts[c.size-c.off:] {
					h.stop()
				}
				service := w.hosts[0].serving()
				w.revoke(0, "a-worker")
				err := service.RevokeNode(t.Context(), operator, "cp1")
				if (err != nil) != c.refused {
					t.Errorf("cp1: %v", err)
				}
				if err != nil {
					if revoked, err := service.Revoked(t.Context(), "cp1"); revoked || err != nil {
						t.Errorf("the refusal has changed something: %v, %v", revoked, err)
					}
					_, advice, _ := strings.Cut(err.Error(), "`gen revoke ")
					first, _, _ := strings.Cut(advice, "`")
					w.revoke(0, first)
					w.revoke(0, "cp1")
				}
				w.hosts[1].stop()
				w.revoke(0, "another-worker") // the store still takes writes
				for _, h := range w.hosts {
					h.stop()
				}
			})
		})
	}
}

// earlierRelease removes a member whatever that means for the quorum.
type earlierRelease struct{ rendezvous.Members }

func (earlierRelease) CheckQuorum(context.Context, string) error { return nil }
