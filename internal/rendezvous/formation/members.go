package formation

import (
	"context"
	"errors"
	"slices"
	"time"

	"muster/internal/base/durable"
	"muster/internal/rendezvous"
)

// watch keeps the lists of members and of control planes up to date. If this machine was removed from the members, it
// begins anew. If the store has no leader, it may go on alone.
//
// It reads the members after the control planes, because learn may drop a revoked control plane that is still a
// member. That one is then in the list of members.
func (f *Formation) watch(ctx context.Context, s state) error {
	learnt := f.learn(ctx, s)
	brief, cancel := context.WithTimeout(ctx, membersTimeout)
	defer cancel()
	members, err := f.Engine.Members(brief)
	if err != nil || len(members) == 0 {
		f.unlistedAt = time.Time{}
		if f.missedLong() {
			return f.goOnAlone(ctx, s)
		}
		return err
	}
	f.clearMissed()
	if !slices.ContainsFunc(members, func(m Member) bool { return m.ID == s.ID }) {
		return f.handleUnlisted(ctx)
	}
	f.unlistedAt = time.Time{}
	if slices.Equal(members, s.Members) {
		return learnt
	}
	return errors.Join(learnt, f.noteMembers(brief))
}

// handleUnlisted begins anew if the leader has not listed this member for missedFor. A time without a leader does not
// count: a founder that returns with a damaged disk lists only itself, and checkLoss needs a round to notice that.
func (f *Formation) handleUnlisted(ctx context.Context) error {
	if f.unlistedAt.IsZero() {
		f.unlistedAt = time.Now()
	}
	if time.Since(f.unlistedAt) < missedFor {
		return nil
	}
	f.say("this control plane was removed from the store; beginning anew")
	return f.giveUp(ctx, true)
}

// noteMembers writes the members down. It does so only while no change is under way: Admit writes a new member down
// before it is one, and that entry must stay until the change has ended.
func (f *Formation) noteMembers(ctx context.Context) error {
	if !f.admitting.TryLock() {
		return nil // tend calls it again a second later
	}
	defer f.admitting.Unlock()
	members, err := f.Engine.Members(ctx)
	if err != nil || len(members) == 0 {
		return err
	}
	return f.change(func(s *state) error {
		s.Members = members
		return nil
	})
}

// Admit makes another control plane a member of the store that this one holds.
func (f *Formation) Admit(ctx context.Context, a rendezvous.Admission) error {
	s := f.current()
	switch {
	case s.ID == 0 || s.Phase == joining || a.UID != s.UID:
		return rendezvous.Errorf(rendezvous.CodeForbidden, "this control plane does not hold that store")
	case a.ID == 0 || a.ID == f.Engine.FounderID() || a.Address == "":
		return rendezvous.Errorf(rendezvous.CodeInvalid, "id and address: send those of the member that joins")
	}
	f.admitting.Lock()
	defer f.admitting.Unlock()
	if s.Formed {
		if err := f.Service.Whole(ctx); err != nil {
			return err // the store has lost data, and its only member can give it up only if nobody joins
		}
	}
	if err := f.refuseRevoked(ctx, a.Node); err != nil {
		return err
	}
	ctx, cancel := changing(ctx)
	defer cancel()
	// This is written before the machine is a member. If this one is the only one left later, it has to know which
	// members there may be.
	if err := f.addKnown(map[string]string{a.Node: a.Address}); err != nil {
		return err
	}
	err := f.change(func(s *state) error {
		s.Members = slices.DeleteFunc(slices.Clone(s.Members), func(m Member) bool { return m.Address == a.Address })
		s.Members = append(s.Members, Member{ID: a.ID, Address: a.Address})
		return nil
	})
	if err != nil {
		return err
	}
	if err := f.Service.NoteMember(ctx, a.Node, a.Address); err != nil {
		return err
	}
	if err := f.checkOtherKnows(ctx, s, a); err != nil {
		return err
	}
	if err := f.Engine.Add(ctx, a.ID, a.Address); err != nil {
		return membersBusy(err)
	}
	// If the node was revoked before it was a member, there was nothing to remove, so it is removed here. A later
	// revocation finds the member.
	if err = f.refuseRevoked(ctx, a.Node); rendezvous.CodeOf(err) == rendezvous.CodeRevoked {
		return errors.Join(err, f.Engine.Remove(ctx, a.Address))
	}
	f.Log.Info("a control plane was admitted to the store", "node", a.Node, "address", a.Address)
	return err
}

func (f *Formation) refuseRevoked(ctx context.Context, node string) error {
	revoked, err := f.Service.Revoked(ctx, node)
	if err != nil {
		return err
	}
	if revoked {
		return rendezvous.Errorf(rendezvous.CodeRevoked, "the credential of %s is revoked", node)
	}
	return f.Service.CheckAdmitted(ctx, node)
}

// Confirm promises that this machine never gives up the store with this uid by itself. A founder first writes the file
// Founded.
func (f *Formation) Confirm(_ context.Context, uid string) error {
	return f.change(func(s *state) error {
		if s.ID == 0 || s.UID != uid || s.Phase == joining {
			return rendezvous.Errorf(rendezvous.CodeForbidden, "this control plane does not hold that store")
		}
		if s.Founder && !s.Confirmed {
			if err := durable.WriteJSON(f.Founded, true); err != nil {
				return err
			}
		}
		s.Confirmed = true
		return nil
	})
}

// CanRemove implements rendezvous.Members.
func (f *Formation) CanRemove(node string) error {
	if node == f.Self {
		return rendezvous.Errorf(rendezvous.CodeUnavailable, "%s cannot remove itself: ask another control plane", node)
	}
	return nil
}

// Remove implements rendezvous.Members.
func (f *Formation) Remove(ctx context.Context, node string) error {
	if err := f.CanRemove(node); err != nil {
		return err
	}
	address, err := f.Service.MemberAddress(ctx, node)
	if err != nil || address == "" {
		return err
	}
	f.admitting.Lock()
	defer f.admitting.Unlock()
	ctx, cancel := changing(ctx)
	defer cancel()
	if err := f.Engine.Remove(ctx, address); err != nil {
		return membersBusy(err)
	}
	return nil
}

// changing returns the context for a change of the members. It goes on if the client hangs up, so that the change is
// finished.
func changing(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), changeTimeout)
}

// membersBusy says that the members cannot be changed now.
func membersBusy(cause error) error {
	return rendezvous.Caused(rendezvous.CodeUnavailable, cause, "the store cannot change its members now: ask again")
}
