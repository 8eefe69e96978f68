package rendezvous_test

import (
	"context"
	"errors"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"muster/internal/rendezvous"
)

var listed = rendezvous.Revocations{Nodes: []string{"w1"}, Pools: []string{"spot"}}

func (s *scene) wantRevoked(when string, want rendezvous.Revocations) {
	s.t.Helper()
	standing, err := s.ReadCredentialStatus(s.t.Context())
	if err != nil || !reflect.DeepEqual(standing.Revocations, want) {
		s.t.Errorf("%s, %+v are revoked, want %+v: %v", when, standing.Revocations, want, err)
	}
}

func TestNewStoreKnowsWhatIsRevoked(t *testing.T) {
	for _, former := range []string{"this machine", "a blank machine"} {
		s := committed(t)
		commit, err := s.Committed(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		s.Store = rendezvous.NewMemoryStore()
		s.Listed = listed
		s.Remembered = func() *rendezvous.Revocations { return &rendezvous.Revocations{Nodes: []string{"w2"}} }
		if former == "a blank machine" {
			err = s.Rebuild(t.Context(), *commit)
			s.Listed, s.Remembered = rendezvous.Revocations{}, nil
			err = errors.Join(err, s.Form(t.Context(), "new", "cp1"))
		} else {
			err = errors.Join(s.Form(t.Context(), "new", "cp0"), s.Rebuild(t.Context(), *commit))
		}
		if err != nil {
			t.Fatal(err)
		}
		s.wantRevoked("when "+former+" has formed the store", rendezvous.Revocations{Nodes: []string{"w1", "w2"}, Pools: listed.Pools})
		_, err = s.Enrol(t.Context(), worker("w1"), claim1, nil)
		wantCode(t, "the enrolment", err, rendezvous.CodeRevoked)
	}
}

func TestListDoesNotUndoAReopening(t *testing.T) {
	s := committed(t)
	s.Listed = listed
	s.ApplySpecRevocations(t.Context())
	s.wantRevoked("after a start with the list", listed)
	if err := errors.Join(s.Reopen(t.Context(), operator, "w1", false), s.ReopenPool(t.Context(), operator, "spot")); err != nil {
		t.Fatal(err)
	}
	s.ApplySpecRevocations(t.Context())
	if err := s.Form(t.Context(), "uid", "cp0"); err != nil {
		t.Fatal(err)
	}
	s.wantRevoked("after a start with the old list", rendezvous.Revocations{})
}

// withoutQuorum are members that need cp1 until a time.
type withoutQuorum struct {
	rendezvous.Members
	until time.Time
}

func (m withoutQuorum) CheckQuorum(_ context.Context, name string) error {
	if name == "cp1" && time.Now().Before(m.until) {
		return rendezvous.CheckQuorum(name, 1, []string{"cp2"})
	}
	return nil
}

func TestListAndReopenKeepTheQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := twoJoined(t)
		s.Members = withoutQuorum{s.Members, time.Now().Add(time.Hour)}
		wantCode(t, "reopen", s.Reopen(t.Context(), operator, "cp1", true), rendezvous.CodeConflict)
		s.wantEtcdMembers(2)
		s.Listed = rendezvous.Revocations{Nodes: []string{"cp1", "w1"}}
		go s.ApplySpecRevocations(t.Context())
		time.Sleep(time.Minute)
		s.wantRevoked("while the store needs cp1", rendezvous.Revocations{Nodes: []string{"w1"}})
		time.Sleep(time.Hour)
		s.wantRevoked("later", s.Listed)
	})
}
