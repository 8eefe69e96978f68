package formation

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"muster/internal/rendezvous"
)

// noteFormed writes down that the founding record exists, so decisions are made in this store. If another member wrote
// the record, this one may not yet have noted its address or promised to keep the store. noteFormed does both.
func (f *Formation) noteFormed(ctx context.Context, s state) error {
	if err := f.Service.NoteMember(ctx, f.Self, f.Address); err != nil {
		return err
	}
	if err := f.Confirm(ctx, s.UID); err != nil {
		return err
	}
	return f.change(func(s *state) error {
		s.Phase, s.Formed = member, true
		return nil
	})
}

// checkLoss reports whether the store has lost the founding record or the committed init, and so perhaps other
// decisions. This happens if a disk is damaged: the member starts with what it can read, without an error. If the loss
// lasts for missedFor, checkLoss calls handleLoss.
func (f *Formation) checkLoss(ctx context.Context, s state) (bool, error) {
	brief, cancel := context.WithTimeout(ctx, membersTimeout)
	defer cancel()
	f.knowInit(s)
	if err := f.Service.Whole(brief); rendezvous.CodeOf(err) != rendezvous.CodeWaiting {
		f.lostAt = time.Time{}
		if err != nil {
			return false, nil // a store that does not answer shows no loss, and the next round asks again
		}
		f.Service.Trouble("")
		if !f.remarked {
			if err := f.Service.Remark(brief, f.Self, f.remark); err != nil {
				return false, err
			}
			f.remarked = true
		}
		return false, f.noteInit(brief, s)
	}
	f.clearMissed()
	f.unlistedAt = time.Time{}
	if f.lostAt.IsZero() {
		f.lostAt = time.Now()
	}
	err := errors.New("the store was formed, and has lost data")
	f.Service.Trouble(err.Error())
	if time.Since(f.lostAt) < missedFor {
		return true, err
	}
	if members, unknown := f.Engine.Members(brief); unknown == nil {
		if gone := f.handleLoss(ctx, s, members); gone != nil {
			return true, gone
		}
	}
	return true, err
}

// handleLoss decides what happens to a store that has lost data. If this machine is its only member, it gives the
// store up in two cases: another control plane has the store with all data, or the cluster runs here, so the store can
// be made again from it. Otherwise people have to decide, and handleLoss tells them what to do.
func (f *Formation) handleLoss(ctx context.Context, s state, members []Member) error {
	if len(members) != 1 {
		f.trouble("the store of the control planes has lost data, as with a damaged disk; to make another one, "+
			"stop muster-rendezvous on all control planes, remove %s on each, and if no cluster runs yet also %s and %s, and "+
			"start it again", f.Dir, f.Founded, f.RevokedFile)
		return nil
	}
	if only := members[0]; only.ID != s.ID {
		name := f.known().at(only.Address)
		f.trouble("the store of the control planes has lost data on %s, as with a damaged disk; nothing is decided until "+
			"%s gives it up, which it does by itself; "+
			"if it does not, stop muster-rendezvous on %s, remove %s there, and start it again", name, name, name, f.Dir)
		return nil
	}
	answers := f.ask(ctx)
	for name, a := range answers {
		if a.Confirmed && a.UID == s.UID && !f.revoked(name) {
			f.say("the store of this control plane has lost data, as with a damaged disk; it is set aside, and the store of %s is "+
				"joined", name)
			return f.giveUp(ctx, true)
		}
	}
	if _, running := f.InCluster(); running {
		f.say("the store of this control plane has lost data, as with a damaged disk; it is set aside, to be made again from " +
			"the running cluster")
		return f.giveUp(ctx, true)
	}
	waits := ""
	if missing := f.missing(answers); len(missing) > 0 {
		waits = fmt.Sprintf(", and waits for %s, which may have all of it", strings.Join(missing, ", "))
	}
	f.trouble("the store of this control plane has lost data, as with a damaged disk%s; if no other control plane has it, stop "+
		"muster-rendezvous here, "+
		"remove %s, and if no cluster runs yet also %s and %s, and start it again", waits, f.Dir, f.Founded, f.RevokedFile)
	return nil
}

// trouble shows a text on the console and in the status.
func (f *Formation) trouble(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	f.say("%s", text)
	f.Service.Trouble(text)
}

// knowInit tells the Service that an init is committed, if this machine knows that: it has seen the init in the store,
// or it is the store's only member and in the cluster.
func (f *Formation) knowInit(s state) {
	if _, running := f.InCluster(); s.Init || (running && s.Formed && len(s.Members) == 1) {
		f.Service.KnowCommitted()
	}
}

// noteInit writes down that an init is committed, when it is.
func (f *Formation) noteInit(ctx context.Context, s state) error {
	if s.Init {
		return nil
	}
	_, err := f.Service.Committed(ctx)
	if err == nil {
		return f.change(func(s *state) error { s.Init = true; return nil })
	}
	if rendezvous.CodeOf(err) == rendezvous.CodeWaiting {
		return nil
	}
	return err
}

// missedLong notes that the store has no leader. It reports whether that has lasted for missedFor.
func (f *Formation) missedLong() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.missed.IsZero() {
		f.missed = time.Now()
	}
	return time.Since(f.missed) >= missedFor
}

func (f *Formation) clearMissed() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.missed = time.Time{}
}

// goOnAlone makes this machine the only member of a store without a leader. It does so only if there were two members
// and the other one lost its disk: that one and every other control plane say that they hold no store. Nothing is
// lost, because each of two members has everything that was acknowledged. A revoked member is not asked. Its vote is
// refused, and it can decide nothing without this member.
//
// A store that nobody has promised to keep is given up instead. Its founder may have been killed after it wrote to its
// own disk that a second member votes, and before it told that member. Raft's C library does not let that member vote
// then.
//
// If another control plane holds another store, there are two clusters, and people have to choose. DESIGN.md says when
// this can happen.
func (f *Formation) goOnAlone(ctx context.Context, s state) error {
	answers := f.ask(ctx)
	planes := f.known()
	for _, name := range planes.order {
		// An unconfirmed store is given up by its members, see giveUpUnneeded.
		if a := answers[name]; s.Confirmed && a.Confirmed && a.UID != s.UID && !f.revoked(name) {
			f.say("there are two clusters: the store of this control plane has no majority, and %s holds another store; to keep "+
				"the cluster of %s, reinstall this machine", name, name)
			return fmt.Errorf("the store has no leader, and %s holds another one", name)
		}
	}
	if len(s.Members) > len(planes.order) {
		return errors.New("the store has no leader, and more members than this control plane knows of")
	}
	// A machine that has just joined may not have the list of members yet. It knows every control plane, see join.
	two := len(s.Members) == 2 || (len(s.Members) < 2 && len(planes.order) == 2)
	if s.Confirmed && !two {
		return errors.New("the store has no leader")
	}
	if missing := f.missing(answers); len(missing) > 0 {
		return fmt.Errorf("the store has no leader, and no answer comes from %s", strings.Join(missing, ", "))
	}
	for name, a := range answers {
		if a.Holds && !(s.Confirmed && f.revoked(name)) {
			return fmt.Errorf("the store has no leader, and %s holds data", name)
		}
	}
	if !s.Confirmed {
		f.say("the founded store has no leader, and no other control plane has joined it; beginning anew")
		return f.giveUp(ctx, false)
	}
	f.say("the other member of the store lost its disk, or is revoked; this control plane has all data and goes on alone")
	if err := f.stop(ctx); err != nil {
		return err
	}
	if err := f.Engine.Recover(s.ID); err != nil {
		return err
	}
	err := f.change(func(s *state) error {
		s.Members = []Member{{ID: s.ID, Address: f.Address}}
		return nil
	})
	if err != nil {
		return err
	}
	f.clearMissed()
	return f.start(s)
}
