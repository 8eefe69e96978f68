package rendezvous_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"muster/internal/rendezvous"
)

// withoutAPI is a cluster whose etcd answers, and whose API server does not.
type withoutAPI struct{ rendezvous.Cluster }

func (withoutAPI) Node(context.Context, string) (rendezvous.NodeObject, error) {
	return rendezvous.NodeObject{}, errors.New("no answer")
}

// twoJoined returns a scene in which cp1 has joined cp0.
func twoJoined(t *testing.T) *scene {
	s := committed(t)
	lease := s.joinPlane("cp1", machine1, run1)
	s.must(s.ReleaseJoin(t.Context(), plane("cp1"), held(run1, lease.Epoch)))
	return s
}

func (s *scene) wantEtcdMembers(want int) {
	s.t.Helper()
	if members := s.k.Members(); len(members) != want {
		s.t.Errorf("etcd has %+v, want %d members", members, want)
	}
}

// A Node that cannot be read is neither NotReady nor deleted.
func TestNoMemberIsRemovedWithoutAnAnswer(t *testing.T) {
	s := twoJoined(t)
	s.Cluster = withoutAPI{s.Cluster}
	wantCode(t, "reopen", s.Reopen(t.Context(), operator, "cp1", false), rendezvous.CodeUnavailable)
	wantCode(t, "revoke", s.RevokeNode(t.Context(), operator, "cp1"), rendezvous.CodeUnavailable)
	s.wantEtcdMembers(2)
}

func TestMemberAtTheAddressOfAJoiningNodeStays(t *testing.T) {
	s := twoJoined(t)
	joining := plane("cp2")
	joining.Addresses = plane("cp1").Addresses
	s.must(s.acquireJoin(joining, ask(machine2, run2, 1)))
	s.wantEtcdMembers(2)
}

// The lease passes to a later run while a request is paused. Both requests have the same number.
func TestFormerHolderRemovesNoJoiningMember(t *testing.T) {
	s := committed(t)
	looks := 0
	s.Cluster = interrupted{Cluster: s.Cluster, onMembers: func() {
		looks++
		if looks != 2 { // the first call is made before the lease is granted
			return
		}
		s.must(s.acquireJoin(plane("cp1"), ask(machine2, run2, 1)))
		if _, err := s.k.AddLearner("cp1", host("cp1")); err != nil {
			t.Fatal(err)
		}
	}}
	_, err := s.acquireJoin(plane("cp1"), ask(machine2, run1, 1))
	wantCode(t, "the paused request", err, rendezvous.CodeSuperseded)
	s.wantEtcdMembers(2)
}

func TestReopenedNameRemembersItsPool(t *testing.T) {
	for _, pool := range []string{"burst", ""} {
		n := rendezvous.Node{Pool: pool, Machine: machine1, Closed: true}
		n.Reopen(time.Now())
		n.Reopen(time.Now())
		if n.FormerPool == nil || *n.FormerPool != pool {
			t.Errorf("with the pool %q: %+v", pool, n)
		}
	}
	restored := rendezvous.Node{Closed: true}
	restored.Reopen(time.Now())
	if restored.FormerPool != nil {
		t.Error("a restored record does not know its pool")
	}
}
