package rendezvous_test

import (
	"context"
	"io"
	"reflect"
	"testing"

	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
)

// restoring returns the scene of a restore whose user-data has cp0, cp1 and cp2. The backup has the Nodes cp0, cp5 and w1.
func restoring(t *testing.T, revoked rendezvous.Revocations) *scene {
	s := newScene(t)
	s.RestoredNodes = func(context.Context, string) (map[string]rendezvous.Role, error) {
		return map[string]rendezvous.Role{"cp0": credential.ControlPlane, "cp5": credential.ControlPlane, "w1": credential.Worker}, nil
	}
	s.RestoredRevocations = func() (rendezvous.Revocations, error) { return revoked, nil }
	return s
}

// finishRestore commits the init. From then on the service is that of a machine with ordinary user-data.
func (s *scene) finishRestore() {
	s.t.Helper()
	lease := s.must(s.AcquireInit(s.t.Context(), plane("cp0"), ask(machine1, run1, 1)))
	s.k.Init("cp0", host("cp0"))
	s.must(s.CommitInit(s.t.Context(), plane("cp0"), held(run1, lease.Epoch)))
	s.RestoredNodes = nil
}

func TestRevocationsCountInARestore(t *testing.T) {
	ctx, revoked := t.Context(), rendezvous.Revocations{Nodes: []string{"cp7", "w9"}, Pools: []string{"spot"}}
	s, pool := restoring(t, revoked), worker("spot")
	pool.Pool = &credential.Pool{MaxNodes: 1}
	nothing := func(when string, ofWorkers rendezvous.Code) {
		_, err := s.AcquireInit(ctx, plane("cp7"), ask(machine2, run2, 1))
		wantCode(t, when+": the init lease", err, rendezvous.CodeRevoked)
		_, err = s.AcquireJoin(ctx, plane("cp7"), ask(machine2, run2, 1))
		wantCode(t, when+": the join lease", err, rendezvous.CodeRevoked)
		if s.Certificates(ctx, plane("cp7"), held(run2, 1), io.Discard) == nil || s.CanDiscoverStore(ctx, "cp7") {
			t.Errorf("%s cp7 gets the certificates, or sees the store", when)
		}
		_, err = s.Enrol(ctx, worker("w9"), claim1, nil)
		wantCode(t, when+": a worker", err, ofWorkers)
		wantCode(t, when+": its step", s.Progress(ctx, worker("w9"), rendezvous.Report{Step: "here"}), ofWorkers)
		_, err = s.Enrol(ctx, pool, rendezvous.Claim{Name: "p1", Machine: machine2}, nil)
		wantCode(t, when+": a pool", err, ofWorkers)
	}
	nothing("before the commit", rendezvous.CodeWaiting)
	s.finishRestore()
	nothing("after the commit", rendezvous.CodeRevoked)
	want := rendezvous.CredentialStatus{Revocations: revoked, Admitted: rendezvous.AdmittedControlPlanes{"cp0", "cp1", "cp2"}}
	if got, err := s.ReadCredentialStatus(ctx); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("the next backup would have %+v, %v", got, err)
	}
	s.must(s.AcquireJoin(ctx, plane("cp1"), ask(machine2, run2, 1)))
}

// cp7 was revoked after the backup, or the backup has no list. It looks like a control plane that is added later.
func TestRestoredClusterAdmitsOnlyWhomTheOperatorNames(t *testing.T) {
	ctx, s := t.Context(), restoring(t, rendezvous.Revocations{})
	s.finishRestore()
	for _, name := range []string{"cp5", "cp7"} {
		_, err := s.AcquireJoin(ctx, plane(name), ask(machine2, run2, 1))
		if err == nil || err.Error() != rendezvous.NewNotAdmittedError(name).Error() || !s.CanDiscoverStore(ctx, name) {
			t.Errorf("%s: %v, or it would make a cluster of its own", name, err)
		}
		if err := s.Reopen(ctx, operator, name, false); err != nil {
			t.Fatal(err)
		}
		lease := s.must(s.acquireJoin(plane(name), ask(machine2, run2, 1)))
		s.must(s.ReleaseJoin(ctx, plane(name), held(run2, lease.Epoch)))
	}
	for _, admitted := range []bool{false, true} {
		if err := s.Reopen(ctx, operator, "w1", false); err != nil || (s.CheckAdmitted(ctx, "w1") == nil) != admitted {
			t.Errorf("a worker that is reopened: %v, want admitted as a control plane: %v", err, admitted)
		}
	}
	wantCode(t, "a worker reopens", s.Reopen(ctx, worker("cp8"), "cp8", false), rendezvous.CodeForbidden)
	wantCode(t, "cp8", s.CheckAdmitted(ctx, "cp8"), rendezvous.CodeRevoked)
	if err := committed(t).CheckAdmitted(ctx, "cp8"); err != nil {
		t.Errorf("in a cluster that was never restored: %v", err)
	}
}
