package rendezvous_test

import (
	"context"
	"fmt"
	"testing"

	"muster/internal/rendezvous"
)

func TestNewStoreCountsEachPoolByItself(t *testing.T) {
	s := committed(t)
	s.join(poolOf("first", 1), "a", claimOf("a", 1))
	s.loseStore()
	s.join(poolOf("second", 1), "b", claimOf("b", 2))
	s.refuses("the full pool", poolOf("first", 1), claimOf("c", 3), rendezvous.CodeForbidden)
}

func (s *scene) ok(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func TestQuorumIsMoreThanHalfOfTheRest(t *testing.T) {
	for _, c := range []struct {
		living, silent int
		kept           bool
	}{{0, 0, true}, {2, 0, true}, {0, 1, false}, {1, 1, false}, {2, 1, true}, {2, 2, false}} {
		if err := rendezvous.CheckQuorum("a", c.living, make([]string, c.silent)); (err == nil) != c.kept {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestOnlyTheRunThatHoldsALeaseRenewsIt(t *testing.T) {
	for _, commit := range []*rendezvous.Commit{nil, {Node: "cp0", Epoch: 2}} {
		lease := rendezvous.Lease{Holder: "cp0", Run: run1, Epoch: 2, Committed: commit}
		for _, other := range []rendezvous.Held{
			{Node: "cp1", Run: run1, Epoch: 2}, {Node: "cp0", Run: run2, Epoch: 2}, {Node: "cp0", Run: run1, Epoch: 1},
		} {
			if _, err := lease.Renew(other); err == nil {
				t.Errorf("%+v renews %+v", other, lease)
			}
		}
	}
}

func TestMalformedRequestsAreRefused(t *testing.T) {
	s := committed(t)
	for _, malformed := range []rendezvous.Ask{ask("", run1, 1), ask(machine1, "", 1), ask(machine1, run1, 0)} {
		_, err := s.AcquireJoin(t.Context(), plane("cp1"), malformed)
		wantCode(t, fmt.Sprint(malformed), err, rendezvous.CodeInvalid)
	}
	wantCode(t, "no machine", s.Done(t.Context(), worker("w"), rendezvous.Claim{}), rendezvous.CodeInvalid)
	wantCode(t, "no name", s.RevokeNode(t.Context(), operator, "a/b"), rendezvous.CodeInvalid)
	s.refuses("the operator", operator, claim1, rendezvous.CodeForbidden)
}

func TestOnlyTheCredentialOfAClaimReportsOnIt(t *testing.T) {
	s := committed(t)
	claim := claimOf("a", 1)
	s.enrol(poolOf("first", 1), claim)
	for _, other := range []rendezvous.Identity{poolOf("second", 1), worker("a")} {
		wantCode(t, other.Name, s.Done(t.Context(), other, claim), rendezvous.CodeForbidden)
		wantCode(t, other.Name, s.Progress(t.Context(), other, rendezvous.Report{Claim: claim, Step: "x"}), rendezvous.CodeForbidden)
	}
}

func TestPoolTakesNoNameOfAFormerControlPlane(t *testing.T) {
	s := twoJoined(t)
	s.loseStore()
	s.ControlPlanes = func() rendezvous.ControlPlanes { return []string{"cp0"} }
	s.deleteNode("cp1")
	s.refuses("its name", poolOf("burst", 1), claimOf("cp1", 1), rendezvous.CodeClosed)
}

func TestRevokedClaimFreesItsPlace(t *testing.T) {
	s := committed(t)
	pool := poolOf("burst", 1)
	token, secret := s.enrol(pool, claimOf("a", 1))
	s.ok(s.k.JoinWorker("a", token, secret))
	s.ok(s.RevokeNode(t.Context(), operator, "a"))
	s.deleteNode("a")
	s.join(pool, "b", claimOf("b", 2))
}

func TestPoolTakesNoRevokedName(t *testing.T) {
	s := committed(t)
	pool := poolOf("burst", 1)
	s.join(pool, "a", claimOf("a", 1))
	s.ok(s.RevokeNode(t.Context(), operator, "a"))
	s.deleteNode("a")
	_, err := s.Enrol(t.Context(), pool, claimOf("a", 2), nil)
	wantCode(t, "another machine", err, rendezvous.CodeRevoked)
}

func TestTokenLastsNoLongerThanTheLimit(t *testing.T) {
	s := committed(t)
	s.TokenTTL = 2 * rendezvous.MaxTokenTTL
	id, _ := s.enrol(worker("w"), claim1)
	if ttl := s.k.Tokens()[id].TTL; ttl != rendezvous.MaxTokenTTL {
		t.Errorf("it lasts %s", ttl)
	}
}

// labelling lets something happen just before an enrolment is closed.
type labelling struct {
	rendezvous.Cluster
	happen func()
}

func (l labelling) Label(context.Context, string, map[string]string) error {
	l.happen()
	return nil
}

func TestEnrolmentThatChangesMeanwhileIsNotClosed(t *testing.T) {
	for code, happen := range map[rendezvous.Code]func(*scene){
		rendezvous.CodeConflict:  func(s *scene) { s.enrol(worker("w"), claim1) },
		rendezvous.CodeForbidden: func(s *scene) { s.ok(s.Reopen(t.Context(), operator, "w", true)) },
	} {
		s := committed(t)
		token, secret := s.enrol(worker("w"), claim1)
		s.ok(s.k.JoinWorker("w", token, secret))
		s.Cluster = labelling{s.Cluster, func() { happen(s) }}
		wantCode(t, "done", s.Done(t.Context(), worker("w"), claim1), code)
	}
}

func TestJoinRemovesItsOwnMemberAndOneThatNeverStarted(t *testing.T) {
	s := committed(t)
	id, err := s.k.AddLearner("cp1", host("cp1"))
	s.ok(err)
	s.ok(s.k.Promote(id, "cp1"))
	_, err = s.k.AddLearner("cp2", host("cp2"))
	s.ok(err)
	s.must(s.acquireJoin(plane("cp1"), ask(machine1, run1, 1)))
	s.wantEtcdMembers(1)
}

func TestRenamedMemberTakesOnlyItsOwnAddress(t *testing.T) {
	s := committed(t)
	for _, member := range [][2]string{{"old", "a"}, {"other", "b"}, {"new", "a"}} {
		s.ok(s.NoteMember(t.Context(), member[0], member[1]))
	}
	noted, err := s.NotedMembers(t.Context())
	if err != nil || noted["old"] != "" || noted["other"] != "b" || noted["new"] != "a" {
		t.Errorf("%v, %v", noted, err)
	}
}

func TestWorkerOfARestoredClusterMayAskAgain(t *testing.T) {
	s := newScene(t)
	s.RestoredNodes = func(context.Context, string) (map[string]rendezvous.Role, error) { return nil, nil }
	s.RestoredRevocations = func() (none rendezvous.Revocations, _ error) { return none, nil }
	lease := s.must(s.AcquireInit(t.Context(), plane("cp0"), ask(machine1, run1, 1)))
	s.k.Init("cp0", host("cp0"))
	s.must(s.CommitInit(t.Context(), plane("cp0"), held(run1, lease.Epoch)))
	s.ok(s.CheckAdmitted(t.Context(), "cp1"))
	kubelet := rendezvous.NodeObject{UID: "u", BootID: "b"}
	s.enrol(worker("w"), claim1)
	s.k.SetNode("w", kubelet)
	s.enrol(worker("w"), claim1)
	s.ok(s.Reopen(t.Context(), operator, "w", true))
	s.k.SetNode("w", kubelet)
	s.enrol(worker("w"), claim1)
}

func TestJoinKeepsALearnerThatNeverHadTheLease(t *testing.T) {
	s := committed(t)
	id, err := s.k.AddLearner("cp2", host("cp2"))
	s.ok(err)
	s.ok(s.k.StartLearner(id, "cp2"))
	s.must(s.acquireJoin(plane("cp1"), ask(machine1, run1, 1)))
	s.wantEtcdMembers(2)
}

func TestFirstOfEqualStoresIsJoined(t *testing.T) {
	for _, confirmed := range []bool{false, true} {
		answers := []rendezvous.Membership{{Node: "a", Holds: true, Confirmed: confirmed}, {Node: "b", Holds: true, Confirmed: confirmed}}
		planes := rendezvous.ControlPlanes{"a", "b", "c"}
		verdict := planes.Decide(rendezvous.Membership{Node: "c"}, false, answers, func(string) bool { return false })
		if verdict.From.Node != "a" {
			t.Errorf("%+v", verdict)
		}
	}
}
