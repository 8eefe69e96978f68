package agent_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"muster/internal/rendezvous"
	"muster/internal/rendezvous/agent"
)

// A store that was made anew grants every lease, and kubeadm reset would then delete etcd's data.
func TestMachineThatMadeTheClusterIsNotReset(t *testing.T) {
	j := &joining{state: agent.State{Began: true, InitDone: true}}
	outcome, errInit := (&agent.Agent{API: j, Machine: j, Node: "cp1"}).Init(t.Context())
	errJoin := j.join(t.Context())
	if outcome != agent.Made || errInit != nil || errJoin != nil || j.resets+j.runs > 0 {
		t.Errorf("%d resets and %d runs: %v, %v, %v", j.resets, j.runs, outcome, errInit, errJoin)
	}
}

// After a power cut the step asks for init again, before it has written the join down.
func TestMachineThatJoinedIsNotResetForAnInit(t *testing.T) {
	j := &joining{state: agent.State{Began: true, JoinRan: true}}
	outcome, err := (&agent.Agent{API: j, Machine: j, Node: "cp1"}).Init(t.Context())
	if outcome != agent.Join || err != nil || j.resets+j.runs > 0 {
		t.Errorf("%d resets and %d runs: %v, %v", j.resets, j.runs, outcome, err)
	}
}

func TestLeaseThatIsLostAfterTheJoinResetsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := &joining{}
		j.done = func() error {
			j.done = nil
			return rendezvous.Errorf(rendezvous.CodeSuperseded, "the lease has passed on")
		}
		if err := j.join(t.Context()); err != nil || j.resets > 0 || j.runs != 1 {
			t.Errorf("%d resets and %d runs: %v", j.resets, j.runs, err)
		}
	})
}

// The machine may be the second voter of etcd. kubeadm reset deletes its data even if it cannot remove the member, and
// the first voter would have no quorum. The rendezvous removes the member when it grants the lease.
func TestLeaseThatIsLostDuringTheJoinResetsUnderTheNextOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := &joining{}
		j.renew = func() error { return rendezvous.Errorf(rendezvous.CodeSuperseded, "the lease has passed on") }
		j.run = func() error {
			time.Sleep(time.Hour)
			j.run = nil
			return errors.New("killed")
		}
		j.acquire = func() error {
			if j.resets > 0 {
				t.Error("the machine was reset before it had the lease again")
			}
			return nil
		}
		if err := j.join(t.Context()); err != nil || j.resets != 1 || j.runs != 2 || j.released != 1 {
			t.Errorf("%d resets, %d runs and %d leases given back: %v", j.resets, j.runs, j.released, err)
		}
	})
}

// A reset would put the boot config's files back in place of those that people have mended.
func TestRefusedJoinResetsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := &joining{}
		a := &agent.Agent{API: j, Machine: j, Node: "cp1"}
		a.CheckJoin = func(context.Context) error {
			a.CheckJoin = nil
			return errors.New("another key")
		}
		if err := a.Join(t.Context()); err != nil || j.resets > 0 || j.runs != 1 || j.released != 2 {
			t.Errorf("%d resets, %d runs and %d leases: %v", j.resets, j.runs, j.released, err)
		}
	})
}
