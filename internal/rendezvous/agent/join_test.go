package agent_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"muster/internal/rendezvous"
	"muster/internal/rendezvous/agent"
)

// joining is a control plane and its rendezvous, which grants every lease and refuses to commit an init. A test can
// make other calls fail with the functions. Without them, calls succeed.
type joining struct {
	acquire  func() error
	enrol    func() error
	renew    func() error
	done     func() error
	released int

	state  agent.State
	run    func() error
	save   func() error
	runs   int
	resets int
}

func (j *joining) join(ctx context.Context) error {
	a := &agent.Agent{API: j, Machine: j, Node: "cp1", MachineID: "m", Run: "r"}
	return a.Join(ctx)
}

func maybe(do func() error) error {
	if do == nil {
		return nil
	}
	return do()
}

func (j *joining) AcquireInit(context.Context, rendezvous.Ask) (rendezvous.Lease, error) {
	return rendezvous.Lease{Epoch: 1, Holder: "cp1"}, nil
}

func (j *joining) RenewInit(context.Context, rendezvous.Held) (rendezvous.Lease, error) {
	return rendezvous.Lease{}, nil
}

func (j *joining) CommitInit(context.Context, rendezvous.Held) (rendezvous.Lease, error) {
	return rendezvous.Lease{}, rendezvous.Errorf(rendezvous.CodeForbidden, "a machine of pool p has the name cp1")
}

func (j *joining) ReleaseInit(context.Context, rendezvous.Held) (rendezvous.Lease, error) {
	j.released++
	return rendezvous.Lease{}, nil
}

func (j *joining) AcquireJoin(context.Context, rendezvous.Ask) (rendezvous.Lease, error) {
	return rendezvous.Lease{Epoch: 1, Holder: "cp1"}, maybe(j.acquire)
}

func (j *joining) RenewJoin(context.Context, rendezvous.Held) (rendezvous.Lease, error) {
	return rendezvous.Lease{}, maybe(j.renew)
}

func (j *joining) ReleaseJoin(context.Context, rendezvous.Held) (rendezvous.Lease, error) {
	j.released++
	return rendezvous.Lease{}, nil
}

func (j *joining) Certificates(_ context.Context, _ rendezvous.Held, w io.Writer) error {
	_, err := io.Copy(w, strings.NewReader("certificates"))
	return err
}

func (j *joining) Enrol(context.Context, rendezvous.Claim, *rendezvous.Held) ([]byte, error) {
	return nil, maybe(j.enrol)
}

func (j *joining) Done(context.Context, rendezvous.Claim) error      { return maybe(j.done) }
func (j *joining) Progress(context.Context, rendezvous.Report) error { return nil }

func (j *joining) Load() (agent.State, error) { return j.state, nil }

func (j *joining) Save(s agent.State) error {
	if err := maybe(j.save); err != nil {
		return err
	}
	j.state = s
	return nil
}

func (j *joining) Reset(context.Context) error {
	j.resets++
	return nil
}

func (j *joining) Run(context.Context) error {
	j.runs++
	return maybe(j.run)
}

func (j *joining) SaveCertificates(r io.Reader) error {
	_, err := io.Copy(io.Discard, r)
	return err
}

func (j *joining) SaveDiscovery([]byte) error { return nil }
func (j *joining) Say(string)                 {}

// If the cluster was lost, and the store made anew, Join ends, so that the caller asks for init again. The
// certificates of the lost cluster are removed, because kubeadm init would take them for the user's own.
func TestJoinGoesBackToInit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j := &joining{}
		j.enrol = func() error {
			j.acquire = func() error {
				return rendezvous.Errorf(rendezvous.CodeWaiting, "no control plane has begun kubeadm init yet")
			}
			return rendezvous.Errorf(rendezvous.CodeSuperseded, "epoch 1 is not the lease's")
		}
		begin := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if err := j.join(ctx); !errors.Is(err, agent.ErrNoInit) {
			t.Errorf("the join ended with %v", err)
		}
		if waited := time.Since(begin); waited < 2*time.Minute || waited > 5*time.Minute {
			t.Errorf("it ended after %s", waited)
		}
		resetsBeforeInit := 0
		j.run = func() error {
			resetsBeforeInit = j.resets
			cancel()
			return ctx.Err()
		}
		if _, err := (&agent.Agent{API: j, Machine: j, Node: "cp1"}).Init(ctx); resetsBeforeInit != 1 {
			t.Errorf("the machine was reset %d times before kubeadm init: %v", resetsBeforeInit, err)
		}
	})
}

// If the disk is full when kubeadm join has ended, the agent keeps the lease until there is room. It must not report a
// join that it could not write down, because it would forget the join in a power cut.
func TestDiskIsFullAfterJoin(t *testing.T) {
	type site struct{ full, fenced atomic.Bool }
	for what, test := range map[string]struct {
		then         func(s *site, powerCut func()) // twenty minutes later
		runs, resets int
	}{
		"room":                {func(s *site, _ func()) { s.full.Store(false) }, 1, 0},
		"the lease passes on": {func(s *site, _ func()) { s.fenced.Store(true) }, 2, 1}, // the first join was not written down
		"a power cut":         {func(_ *site, powerCut func()) { powerCut() }, 2, 1},
	} {
		t.Run(what, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var s site
				j := &joining{}
				j.run = func() error {
					s.full.Store(j.runs == 1)
					return nil
				}
				j.save = func() error {
					if s.full.Load() {
						return errors.New("no space left on device")
					}
					return nil
				}
				j.acquire = func() error { // there is room again before the next lease
					s.full.Store(false)
					return nil
				}
				j.renew = func() error {
					if s.fenced.Swap(false) {
						return rendezvous.Errorf(rendezvous.CodeSuperseded, "epoch 1 is not the lease's")
					}
					return nil
				}
				j.done = func() error {
					if !j.state.JoinRan {
						t.Error("the join is reported before it is written down")
					}
					return nil
				}
				ctx, powerCut := context.WithCancel(t.Context())
				defer powerCut()
				time.AfterFunc(20*time.Minute-time.Millisecond, func() { test.then(&s, powerCut) })
				err := j.join(ctx)
				if err != nil { // the step is tried again
					err = j.join(t.Context())
				}
				if err != nil || !j.state.JoinDone || j.runs != test.runs || j.resets != test.resets || j.released != 1 {
					t.Errorf("the join ended with %v, the state is %+v: kubeadm ran %d times, was reset %d times, the lease "+
						"was given back %d times", err, j.state, j.runs, j.resets, j.released)
				}
			})
		})
	}
}

// If the agent has a lease and cannot go on, it gives the lease back. Otherwise the others would wait ten minutes for
// it.
func TestLeaseIsGivenBack(t *testing.T) {
	t.Run("the join is refused", func(t *testing.T) {
		refused := rendezvous.Errorf(rendezvous.CodeClosed, "cp1 has joined and its enrolment is closed")
		j := &joining{enrol: func() error { return refused }}
		if err := j.join(t.Context()); !errors.Is(err, refused) || j.runs != 0 || j.released != 1 {
			t.Errorf("the join ended with %v, kubeadm ran %d times, the lease was given back %d times", err, j.runs, j.released)
		}
	})
	t.Run("the disk is full before init", func(t *testing.T) {
		full := errors.New("no space left on device")
		j := &joining{save: func() error { return full }}
		a := &agent.Agent{API: j, Machine: j, Node: "cp1", MachineID: "m", Run: "r"}
		if _, err := a.Init(t.Context()); !errors.Is(err, full) || j.runs != 0 || j.released != 1 {
			t.Errorf("init ended with %v, kubeadm ran %d times, the lease was given back %d times", err, j.runs, j.released)
		}
	})
	t.Run("the commit is refused", func(t *testing.T) {
		j := &joining{}
		a := &agent.Agent{API: j, Machine: j, Node: "cp1", MachineID: "m", Run: "r"}
		if _, err := a.Init(t.Context()); rendezvous.CodeOf(err) != rendezvous.CodeForbidden || j.runs != 1 || j.released != 1 {
			t.Errorf("init ended with %v, kubeadm ran %d times, the lease was given back %d times", err, j.runs, j.released)
		}
	})
}

// committed is a rendezvous with a committed init.
type committed struct {
	*joining
	by      rendezvous.Commit
	commits int
}

func (c *committed) AcquireInit(context.Context, rendezvous.Ask) (rendezvous.Lease, error) {
	err := rendezvous.Errorf(rendezvous.CodeCommitted, "kubeadm init is committed by %s", c.by.Node)
	err.Lease = &rendezvous.Lease{Committed: &c.by}
	return rendezvous.Lease{}, err
}

func (c *committed) CommitInit(context.Context, rendezvous.Held) (rendezvous.Lease, error) {
	c.commits++
	return rendezvous.Lease{}, nil
}

// A machine recognises the commit of its own init. It does not take another machine's commit for its own, not even if
// it boots a copy of that machine's disk.
func TestInitIsAlreadyCommitted(t *testing.T) {
	mine := rendezvous.Commit{Node: "cp1", Machine: "m", Epoch: 1}
	for what, test := range map[string]struct {
		by    func(c *rendezvous.Commit)
		state agent.State
		want  agent.Outcome
	}{
		"mine":             {func(*rendezvous.Commit) {}, agent.State{InitRun: "r", InitEpoch: 1}, agent.Made},
		"another node's":   {func(c *rendezvous.Commit) { c.Node = "cp2" }, agent.State{InitRun: "r", InitEpoch: 1}, agent.Join},
		"the copied one's": {func(c *rendezvous.Commit) { c.Machine = "original" }, agent.State{InitRun: "r", InitEpoch: 1}, agent.Join},
		"a later one":      {func(c *rendezvous.Commit) { c.Epoch = 2 }, agent.State{InitRun: "r", InitEpoch: 1}, agent.Join},
		"never begun here": {func(c *rendezvous.Commit) { c.Epoch = 0 }, agent.State{}, agent.Join},
	} {
		c := &committed{joining: &joining{state: test.state}, by: mine}
		test.by(&c.by)
		a := &agent.Agent{API: c, Machine: c, Node: "cp1", MachineID: "m", Run: "r2"}
		got, err := a.Init(t.Context())
		made := test.want == agent.Made
		if err != nil || got != test.want || c.state.InitDone != made || (c.commits == 1) != made {
			t.Errorf("%s: outcome %v, %v, committed %d times, state %+v", what, got, err, c.commits, c.state)
		}
	}
}

// fenced is a rendezvous that takes the init lease away while kubeadm runs, and a machine on which kubeadm reset
// fails.
type fenced struct {
	*committed
	requests int
	said     []string
}

func (f *fenced) AcquireInit(ctx context.Context, ask rendezvous.Ask) (rendezvous.Lease, error) {
	f.requests++
	if f.requests == 1 {
		return rendezvous.Lease{Epoch: 1, Holder: "cp1"}, nil
	}
	return f.committed.AcquireInit(ctx, ask)
}

func (f *fenced) RenewInit(context.Context, rendezvous.Held) (rendezvous.Lease, error) {
	return rendezvous.Lease{}, rendezvous.Errorf(rendezvous.CodeSuperseded, "epoch 1 is not the lease's")
}

func (f *fenced) Run(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

func (f *fenced) Reset(context.Context) error { return errors.New("kubeadm reset: exit status 1") }
func (f *fenced) Say(text string)             { f.said = append(f.said, text) }

// If kubeadm reset fails after the lease was lost, the agent says so and goes on. It resets again before the next
// kubeadm.
func TestResetFailsAfterLostLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fenced{committed: &committed{joining: &joining{}, by: rendezvous.Commit{Node: "cp2", Epoch: 2}}}
		a := &agent.Agent{API: f, Machine: f, Node: "cp1", MachineID: "m", Run: "r"}
		got, err := a.Init(t.Context())
		if err != nil || got != agent.Join || !f.state.Began {
			t.Errorf("outcome %v, %v, state %+v", got, err, f.state)
		}
		if text := strings.Join(f.said, "\n"); !strings.Contains(text, "undoing an unfinished kubeadm: kubeadm reset: exit status 1") {
			t.Errorf("the lines for people are\n%s", text)
		}
	})
}

func TestWaitingIsSaidOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		j := &joining{acquire: func() error { return rendezvous.Errorf(rendezvous.CodeWaiting, "no store yet") }}
		f := &fenced{committed: &committed{joining: j}}
		a := &agent.Agent{API: j, Machine: f, Node: "cp1", MachineID: "m", Run: "r"}
		err := a.Join(ctx)
		if text := strings.Join(f.said, "\n"); text != "waiting: no store yet" {
			t.Errorf("the lines for people are %q: %v", text, err)
		}
	})
}
