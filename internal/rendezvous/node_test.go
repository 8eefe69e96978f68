package rendezvous_test

import (
	"testing"

	"muster/internal/rendezvous"
)

func TestLastFailureStaysDuringTheNextTry(t *testing.T) {
	fail := func(s *scene, id rendezvous.Identity) {
		if err := s.Progress(t.Context(), id, rendezvous.Report{Claim: claim1, Step: "failed", Error: "no image"}); err != nil {
			t.Fatal(err)
		}
	}
	want := func(s *scene, name, step, failure string) {
		t.Helper()
		if n := s.node(name); n.Step != step || n.Error != failure {
			t.Errorf("%s is at %q with the error %q, want %q with %q", name, n.Step, n.Error, step, failure)
		}
	}
	s := newScene(t)
	fail(s, plane("cp0"))
	lease := s.must(s.AcquireInit(t.Context(), plane("cp0"), ask(machine1, run1, 1)))
	want(s, "cp0", "kubeadm init", "no image")
	s.k.Init("cp0", host("cp0"))
	s.must(s.CommitInit(t.Context(), plane("cp0"), held(run1, lease.Epoch)))

	fail(s, worker("w1"))
	s.enrol(worker("w1"), claim1)
	want(s, "w1", "joining", "no image")
	s.join(worker("w1"), "w1", claim1)
	want(s, "w1", "joined", "")

	s.enrol(worker("w2"), claim1)
	fail(s, worker("w2"))
	s.enrol(worker("w2"), rendezvous.Claim{Machine: machine2})
	want(s, "w2", "joining", "")
}
