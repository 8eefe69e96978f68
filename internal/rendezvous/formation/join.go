package formation

import (
	"context"
	"errors"
	"strings"

	"muster/internal/rendezvous"
)

// join asks the control planes that hold the chosen store to admit this one.
func (f *Formation) join(ctx context.Context, s state) error {
	answers := f.ask(ctx)
	var last error
	planes := f.known()
	for _, name := range planes.order {
		a, ok := answers[name]
		if !ok || !a.Holds || a.UID != s.UID || f.revoked(name) {
			continue
		}
		// This is written before the machine is a member. If it is the only member left later, it has to know all
		// control planes that it must wait for.
		if err := f.addKnown(a.Known); err != nil {
			return err
		}
		if last = planes.peers[name].Admit(ctx, rendezvous.Admission{UID: s.UID, ID: s.ID, Address: f.Address}); last == nil {
			f.say("this control plane is a member of the store")
			// If the store is confirmed, decisions are made in it. So this machine must keep it too: it may soon be
			// the only one that has it.
			return f.change(func(s *state) error {
				s.Phase, s.Confirmed = member, s.Confirmed || a.Confirmed
				return nil
			})
		}
	}
	if last != nil {
		f.say("the store cannot admit this control plane yet: %v", last)
		return last
	}
	return f.giveUpUnneeded(ctx, s, answers)
}

// giveUpUnneeded gives up a store that this control plane has not promised to keep, in one of these cases:
//
//   - Every other control plane has answered, and none has this store. Its founder keeps it then.
//   - Another store is confirmed.
//   - Only another store has members in the running cluster. This one would wait for such a member for ever, see
//     rebuild.
//
// If this control plane still wants to join a store that nobody else has, it says whose answer it waits for.
func (f *Formation) giveUpUnneeded(ctx context.Context, s state, answers map[string]rendezvous.Membership) error {
	same := false
	confirmed := false
	theirs := false
	_, ours := f.InCluster()
	for name, a := range answers {
		switch {
		case !a.Holds, f.revoked(name):
		case a.UID == s.UID:
			same, ours = true, ours || a.InCluster
		default:
			confirmed, theirs = confirmed || a.Confirmed, theirs || a.InCluster
		}
	}
	missing := f.missing(answers)
	alone := !s.Founder && !same && len(missing) == 0
	if s.Confirmed || (!alone && !confirmed && (ours || !theirs)) {
		if s.Phase == joining && !same {
			f.say("the store of the control planes waits for %s: nobody else has the one that this control plane began to join",
				strings.Join(missing, ", "))
		}
		return nil
	}
	f.say("this control plane gives up the store that it began with, because it is not needed; beginning anew")
	return f.giveUp(ctx, false)
}

// giveUp stops this member, sets its files aside, and returns ErrRestart. It removes the state first: if the power
// goes then, New finds a store without a state, and sets it aside.
func (f *Formation) giveUp(ctx context.Context, confirmed bool) error {
	err := f.change(func(s *state) error {
		if s.Confirmed && !confirmed {
			return errors.New("the store was confirmed meanwhile: it is kept")
		}
		*s = state{}
		return nil
	})
	if err != nil {
		return err
	}
	if err := f.stop(ctx); err != nil {
		return err
	}
	if err := f.Engine.SetAside(); err != nil {
		return err
	}
	return ErrRestart
}
