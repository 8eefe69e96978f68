package formation_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"muster/internal/rendezvous/formation"
)

// unlisting gives some answers of a leader that takes itself for the only member.
type unlisting struct {
	formation.Engine
	answers *atomic.Int32
}

func (u unlisting) Members(ctx context.Context) ([]formation.Member, error) {
	if u.answers.Add(-1) >= 0 {
		return []formation.Member{{ID: founderID, Address: "cp0"}}, nil
	}
	return u.Engine.Members(ctx)
}

// A founder that comes back with a damaged disk can give its list before the other member has noticed the loss.
func TestOneListWithoutThisMemberIsNoRemoval(t *testing.T) {
	for count, removed := range map[int32]bool{1: false, 30: true} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, 2, 2)
			var answers atomic.Int32
			w.hosts[1].faulty = func(e engine) formation.Engine { return unlisting{e, &answers} }
			for _, h := range w.hosts {
				h.boot()
			}
			defer w.hosts[1].stop()
			w.mustSettle(2)
			w.hosts[0].stop()
			time.Sleep(time.Minute)
			answers.Store(count)
			time.Sleep(time.Minute)
			if strings.Contains(w.allSaid(), "was removed from the store") != removed {
				t.Errorf("after %d lists, want removed: %v\n%s", count, removed, w.allSaid())
			}
		})
	}
}
