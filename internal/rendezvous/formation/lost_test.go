package formation

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"muster/internal/rendezvous"
)

// stoppedEngine notes the first step of giving a store up, and of going on alone.
type stoppedEngine struct {
	Engine
	stopped bool
}

func (*stoppedEngine) Exists() (bool, error) { return false, nil }

func (e *stoppedEngine) Close(context.Context) error {
	e.stopped = true
	return errors.New("the test ends here")
}

type fixedPeer struct {
	Peer
	answer rendezvous.Membership
}

func (p fixedPeer) Membership(context.Context) (rendezvous.Membership, error) { return p.answer, nil }

func TestWhenAStoreIsGivenUpOrTakenOver(t *testing.T) {
	all := []Member{{ID: 1}, {ID: 2}, {ID: 3}, {ID: 4}}
	lost := func(members ...Member) func(*Formation) error {
		return func(f *Formation) error { return f.handleLoss(t.Context(), f.state, members) }
	}
	leaderless := func(members int, confirmed bool) func(*Formation) error {
		return func(f *Formation) error {
			f.state.Members = all[:members]
			f.state.Confirmed = confirmed
			return f.goOnAlone(t.Context(), f.state)
		}
	}
	same := rendezvous.Membership{Holds: true, Confirmed: true, UID: "ours"}
	for name, c := range map[string]struct {
		do                      func(*Formation) error
		others                  rendezvous.Membership
		revoked, running, stops bool
	}{
		"lost, and others have it":            {do: lost(all[0]), others: same, stops: true},
		"lost, and the cluster runs":          {do: lost(all[0]), running: true, stops: true},
		"lost, and nobody has it":             {do: lost(all[0])},
		"lost, and only revoked ones have it": {do: lost(all[0]), others: same, revoked: true},
		"lost with several members":           {do: lost(all[:2]...), others: same, running: true},
		"lost on another member":              {do: lost(all[1]), others: same, running: true},

		"the other of two is blank":     {do: leaderless(2, true), stops: true},
		"the other of two has data":     {do: leaderless(2, true), others: same},
		"two of three are blank":        {do: leaderless(3, true)},
		"nobody has joined":             {do: leaderless(1, false), stops: true},
		"a member is not known":         {do: leaderless(4, false)},
		"it was confirmed a moment ago": {do: func(f *Formation) error { return f.giveUp(t.Context(), false) }},
	} {
		engine := &stoppedEngine{}
		f, err := New(Config{
			Self: "a", ControlPlanes: []ControlPlane{{Name: "a"}, {Name: "b"}, {Name: "c"}}, Dir: t.TempDir(), Engine: engine,
			Service: &rendezvous.Service{}, Store: &LateStore{}, Log: slog.New(slog.DiscardHandler), Say: func(string) {},
			Reach:     func(ControlPlane) (Peer, error) { return fixedPeer{answer: c.others}, nil },
			Revoked:   func(name string) bool { return c.revoked && name != "a" },
			InCluster: func() (rendezvous.Commit, bool) { return rendezvous.Commit{}, c.running },
		})
		if err != nil {
			t.Fatal(err)
		}
		f.state = state{Phase: member, UID: "ours", ID: 1, Confirmed: true}
		if err := c.do(f); engine.stopped != c.stops {
			t.Errorf("%s: the member is stopped: %t (%v)", name, engine.stopped, err)
		}
	}
}
