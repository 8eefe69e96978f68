package agent_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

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
