// Package agent runs kubeadm on a control plane at its first boot. It asks for a lease, renews it while kubeadm runs,
// and stops kubeadm if the lease passed on to another node. It writes down how far it came, so that it can continue
// after a power cut.
//
// It must not know how the rendezvous is reached (API) or how kubeadm is started (Machine).
package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"sync"
	"time"

	"muster/internal/rendezvous"
)

// API has the calls of the rendezvous that the agent needs. Package client implements it. Errors are
// *rendezvous.Error.
type API interface {
	AcquireInit(ctx context.Context, ask rendezvous.Ask) (rendezvous.Lease, error)
	RenewInit(ctx context.Context, held rendezvous.Held) (rendezvous.Lease, error)
	CommitInit(ctx context.Context, held rendezvous.Held) (rendezvous.Lease, error)
	ReleaseInit(ctx context.Context, held rendezvous.Held) (rendezvous.Lease, error)
	AcquireJoin(ctx context.Context, ask rendezvous.Ask) (rendezvous.Lease, error)
	RenewJoin(ctx context.Context, held rendezvous.Held) (rendezvous.Lease, error)
	ReleaseJoin(ctx context.Context, held rendezvous.Held) (rendezvous.Lease, error)
	Certificates(ctx context.Context, held rendezvous.Held, w io.Writer) error
	Enrol(ctx context.Context, claim rendezvous.Claim, held *rendezvous.Held) ([]byte, error)
	Done(ctx context.Context, claim rendezvous.Claim) error
	Progress(ctx context.Context, report rendezvous.Report) error
}

// Machine is the machine that the agent runs on.
type Machine interface {
	// Load returns the state that Save wrote last, also after a power cut.
	Load() (State, error)
	Save(State) error
	// Reset undoes an unfinished kubeadm (kubeadm reset -f).
	Reset(ctx context.Context) error
	// Run runs kubeadm. When ctx ends, kubeadm and all its children are killed before Run returns.
	Run(ctx context.Context) error
	// SaveCertificates writes the shared certificates of the cluster into kubeadm's folder.
	SaveCertificates(r io.Reader) error
	// SaveDiscovery writes the kubeconfig with which kubeadm join finds the cluster.
	SaveDiscovery(data []byte) error
	// Say shows a line to people.
	Say(text string)
}

// State is what the agent remembers after a power cut.
type State struct {
	// InitRun and InitEpoch are the run and the epoch of this machine's last init lease.
	InitRun   string `json:"initRun,omitempty"`
	InitEpoch int64  `json:"initEpoch,omitempty"`
	// Began is true if there may be an unfinished kubeadm, or certificates for one, that have to be undone. If it is
	// false, the files in kubeadm's folders are the user's and must stay.
	Began bool `json:"began,omitempty"`
	// InitDone is true if the init of this machine is committed.
	InitDone bool `json:"initDone,omitempty"`
	// JoinRan is true if kubeadm join succeeded, and JoinDone if the rendezvous knows that.
	JoinRan  bool `json:"joinRan,omitempty"`
	JoinDone bool `json:"joinDone,omitempty"`
}

// Agent is one run of the agent.
type Agent struct {
	API     API
	Machine Machine
	// Node is this machine's name, and MachineID its /etc/machine-id.
	Node, MachineID string
	// Run is a random text for this run of the agent: 16 to 64 hexadecimal digits.
	Run string
	// Sleep waits until d has passed or ctx ends. If it is nil, a timer is used.
	Sleep func(ctx context.Context, d time.Duration) error
	// CheckJoin may refuse a try of kubeadm join. Its refusal leaves nothing to undo, so what people mend stays.
	// It may be nil.
	CheckJoin func(ctx context.Context) error

	attempt int64
	said    string // the last line that was shown
}

// Outcome says how Init ended.
type Outcome int

// The outcomes of Init.
const (
	// Made says that the init of this machine is committed.
	Made Outcome = iota
	// Join says that the init of another machine is committed, so this one has to join.
	Join
)

// ErrNoInit is returned by Join if the rendezvous has known no committed init for noInitFor. Its store was made anew
// then, or is still being formed. The caller has to call Init again.
var ErrNoInit = errors.New("the rendezvous has known no committed init for minutes: asking for the init lease again")

// errFenced says that this run lost the lease while kubeadm ran.
var errFenced = errors.New("this run lost its lease")

const (
	pollEvery   = 5 * time.Second  // while another node has to act
	closedEvery = 30 * time.Second // while the operator has to act
	retryEvery  = 15 * time.Second // after kubeadm failed
	// noInitFor is how long Join waits for a committed init. If it ends too early, no harm is done: the init lease is
	// not granted if an init is committed.
	noInitFor = 3 * time.Minute
)

// Init returns when the init of a control plane is committed. If there is none, it runs kubeadm init here. It returns
// an error only if trying again cannot help: the credential is refused, the state cannot be saved, or ctx ended.
func (a *Agent) Init(ctx context.Context) (Outcome, error) {
	state, err := a.Machine.Load()
	if err != nil {
		return Join, err
	}
	if state.InitDone {
		return Made, nil
	}
	if state.JoinRan { // with the init lease it would reset a member of etcd
		return Join, nil
	}
	for {
		lease, err := a.acquire(ctx, a.API.AcquireInit, forever)
		if committed := committedBy(err); committed != nil {
			return a.recognise(ctx, state, *committed)
		}
		if err != nil {
			return Join, err
		}
		// This is written before kubeadm runs. If the answer to the commit is lost in a power cut, recognise can then
		// tell that the commit is this machine's.
		held := rendezvous.Held{Node: a.Node, Run: a.Run, Epoch: lease.Epoch}
		err = a.change(&state, func(s *State) { s.InitRun, s.InitEpoch = a.Run, lease.Epoch })
		if err != nil {
			a.giveBack(ctx, "init", a.API.ReleaseInit, held)
			return Join, err
		}
		outcome, again, err := a.initUnder(ctx, &state, held)
		if err != nil || !again {
			return outcome, err
		}
	}
}

// recognise finds out whether a committed init is this machine's, whose answer was lost, or another machine's. It
// commits this machine's init once more, to finish what the first call may have left undone.
func (a *Agent) recognise(ctx context.Context, state State, c rendezvous.Commit) (Outcome, error) {
	if c.Node != a.Node || c.Machine != a.MachineID || c.Epoch != state.InitEpoch || state.InitRun == "" {
		a.say("kubeadm init is committed by %s; joining it", c.Node)
		return Join, nil
	}
	err := a.retry(ctx, "committing the init", func() error {
		_, err := a.API.CommitInit(ctx, rendezvous.Held{Node: a.Node, Run: state.InitRun, Epoch: state.InitEpoch})
		return err
	})
	if err != nil {
		return Join, err
	}
	return Made, a.change(&state, func(s *State) { s.InitDone = true })
}

// initUnder runs kubeadm init under a lease. If again is true, kubeadm failed or the lease was lost, and the caller
// has to ask for the lease again.
func (a *Agent) initUnder(ctx context.Context, state *State, held rendezvous.Held) (outcome Outcome, again bool, err error) {
	a.say("this node runs kubeadm init (epoch %d)", held.Epoch)
	err = a.underLease(ctx, func(ctx context.Context) (rendezvous.Lease, error) { return a.API.RenewInit(ctx, held) },
		func(ctx context.Context) error {
			if err := a.undo(ctx, state); err != nil {
				return err
			}
			if err := a.begin(state); err != nil {
				return err
			}
			if err := a.Machine.Run(ctx); err != nil {
				return err
			}
			return a.retry(ctx, "committing the init", func() error {
				_, err := a.API.CommitInit(ctx, held)
				return err
			})
		})
	switch {
	case err == nil:
		return Made, false, a.change(state, func(s *State) { s.InitDone = true })
	case ctx.Err() != nil:
		return Join, false, ctx.Err()
	case errors.Is(err, errFenced):
		a.say("this node lost the init lease: kubeadm was stopped, asking again")
		a.undoOrSay(ctx, state)
		return Join, true, nil
	case final(err):
		a.giveBack(ctx, "init", a.API.ReleaseInit, held)
		return Join, false, err
	}
	a.reportFailure(ctx, "kubeadm init", err)
	a.undoOrSay(ctx, state)
	a.giveBack(ctx, "init", a.API.ReleaseInit, held)
	return Join, true, a.sleep(ctx, retryEvery)
}

// Join returns when this machine has joined the cluster as a further control plane. It returns the same errors as
// Init, and ErrNoInit.
func (a *Agent) Join(ctx context.Context) error {
	state, err := a.Machine.Load()
	if err != nil || state.JoinDone || state.InitDone {
		return err
	}
	for !state.JoinRan {
		lease, err := a.acquire(ctx, a.API.AcquireJoin, noInitFor)
		if rendezvous.CodeOf(err) == rendezvous.CodeClosed {
			a.say("%v", err)
			if err := a.sleep(ctx, closedEvery); err != nil {
				return err
			}
			continue
		}
		if err != nil {
			return err
		}
		if err := a.joinUnder(ctx, &state, rendezvous.Held{Node: a.Node, Run: a.Run, Epoch: lease.Epoch}); err != nil {
			return err
		}
	}
	if err := a.report(ctx); err != nil {
		return err
	}
	return a.change(&state, func(s *State) { s.JoinDone = true })
}

// joinUnder runs kubeadm join under a lease, and reports the join. state.JoinRan says whether kubeadm succeeded.
// joinUnder returns an error only if trying again cannot help.
func (a *Agent) joinUnder(ctx context.Context, state *State, held rendezvous.Held) error {
	a.say("this node joins as a control plane (epoch %d)", held.Epoch)
	err := a.underLease(ctx, func(ctx context.Context) (rendezvous.Lease, error) { return a.API.RenewJoin(ctx, held) },
		func(ctx context.Context) error {
			if err := a.undo(ctx, state); err != nil {
				return err
			}
			if a.CheckJoin != nil {
				if err := a.CheckJoin(ctx); err != nil {
					return err
				}
			}
			if err := a.begin(state); err != nil {
				return err
			}
			if err := a.fetchJoinFiles(ctx, held); err != nil {
				return err
			}
			if err := a.Machine.Run(ctx); err != nil {
				return err
			}
			// This is written before the rendezvous is told. In the other order, a power cut could leave a machine
			// that wants to join although its enrolment is closed.
			err := a.retry(ctx, "writing down that kubeadm join ended", func() error {
				return a.change(state, func(s *State) { s.JoinRan = true })
			})
			if err != nil {
				return err
			}
			return a.report(ctx)
		})
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case err == nil, state.JoinRan:
		a.giveBack(ctx, "join", a.API.ReleaseJoin, held)
		return nil
	case errors.Is(err, errFenced):
		// Its etcd may be a voter that the others need. It is reset under the next lease, which removes it from etcd first.
		a.say("this node lost the join lease: kubeadm was stopped, asking again")
		return nil
	case final(err):
		a.giveBack(ctx, "join", a.API.ReleaseJoin, held)
		return err
	}
	a.reportFailure(ctx, "kubeadm join", err)
	a.giveBack(ctx, "join", a.API.ReleaseJoin, held)
	return a.sleep(ctx, retryEvery)
}

// giveBack gives a lease back, so that other nodes need not wait until it passes on.
func (a *Agent) giveBack(ctx context.Context, name string, release func(context.Context, rendezvous.Held) (rendezvous.Lease,
	error), held rendezvous.Held) {
	if _, err := release(ctx, held); err != nil {
		a.say("the %s lease could not be given back: %v", name, err)
	}
}

// change changes the state, and saves it. If it cannot be saved, it stays as it was.
func (a *Agent) change(state *State, do func(s *State)) error {
	next := *state
	do(&next)
	if err := a.Machine.Save(next); err != nil {
		return err
	}
	*state = next
	return nil
}

// begin writes down that there may be something to undo from now on.
func (a *Agent) begin(state *State) error {
	return a.change(state, func(s *State) { s.Began = true })
}

// undo removes what an unfinished kubeadm left, if there is one.
func (a *Agent) undo(ctx context.Context, state *State) error {
	if !state.Began {
		return nil
	}
	if err := a.Machine.Reset(ctx); err != nil {
		return fmt.Errorf("undoing an unfinished kubeadm: %w", err)
	}
	return a.change(state, func(s *State) { s.Began = false })
}

// undoOrSay calls undo, and only shows its error, because undo is called again before the next kubeadm.
func (a *Agent) undoOrSay(ctx context.Context, state *State) {
	if err := a.undo(ctx, state); err != nil {
		a.say("%v", err)
	}
}

func (a *Agent) fetchJoinFiles(ctx context.Context, held rendezvous.Held) error {
	err := a.retry(ctx, "fetching the shared certificates", func() error { return a.certificates(ctx, held) })
	if err != nil {
		return err
	}
	return a.retry(ctx, "fetching the discovery file", func() error {
		discovery, err := a.API.Enrol(ctx, rendezvous.Claim{Machine: a.MachineID}, &held)
		if err != nil {
			return err
		}
		return a.Machine.SaveDiscovery(discovery)
	})
}

// certificates copies the shared certificates from the rendezvous to the machine, without another copy on the disk.
func (a *Agent) certificates(ctx context.Context, held rendezvous.Held) error {
	r, w := io.Pipe()
	sent := make(chan error, 1)
	go func() {
		err := a.API.Certificates(ctx, held, w)
		w.CloseWithError(err) // nil is the end of the whole stream
		sent <- err
	}()
	saved := a.Machine.SaveCertificates(r)
	r.CloseWithError(errors.New("the certificates could not be saved"))
	if err := <-sent; err != nil {
		return err
	}
	return saved
}

// report tells the rendezvous that this node has joined, and repeats that until it succeeds.
func (a *Agent) report(ctx context.Context) error {
	err := a.retry(ctx, "reporting the join", func() error {
		return a.API.Done(ctx, rendezvous.Claim{Machine: a.MachineID})
	})
	if rendezvous.CodeOf(err) == rendezvous.CodeClosed {
		return nil
	}
	return err
}

const forever time.Duration = math.MaxInt64

// acquire asks for a lease until it is granted, or until an answer says that asking again cannot help. It returns
// ErrNoInit if CodeWaiting made it wait longer than patience.
func (a *Agent) acquire(ctx context.Context, ask func(context.Context, rendezvous.Ask) (rendezvous.Lease, error),
	patience time.Duration) (rendezvous.Lease, error) {
	var seen int64
	var waited time.Duration
	for {
		a.attempt++
		lease, err := ask(ctx, rendezvous.Ask{Node: a.Node, Machine: a.MachineID, Run: a.Run, Attempt: a.attempt, Seen: seen})
		if err == nil {
			return lease, nil
		}
		pause := wait(err)
		if present := leaseOf(err); present != nil {
			if rendezvous.CodeOf(err) == rendezvous.CodeConflict && present.Epoch > seen {
				pause = 0 // the next request names the right epoch
			}
			seen = max(seen, present.Epoch)
		}
		// CodeSuperseded says that the service has answered a later request of this run. The next one has a higher
		// number.
		if final(err) && rendezvous.CodeOf(err) != rendezvous.CodeSuperseded {
			return lease, err
		}
		if rendezvous.CodeOf(err) == rendezvous.CodeWaiting {
			if waited += pause; waited > patience {
				return lease, ErrNoInit
			}
		}
		if pause > 0 {
			a.say("waiting: %s", strings.TrimPrefix(err.Error(), string(rendezvous.CodeWaiting)+": "))
		}
		if err := a.sleep(ctx, pause); err != nil {
			return lease, err
		}
	}
}

// underLease runs work and renews the lease meanwhile. If the lease is lost, it cancels work's context, waits for
// work, and returns errFenced. If a renewal gets no answer, work goes on, because a commit without the lease is
// refused anyway.
func (a *Agent) underLease(ctx context.Context, renew func(context.Context) (rendezvous.Lease, error),
	work func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var group sync.WaitGroup
	group.Go(func() {
		for a.sleep(ctx, rendezvous.RenewEvery) == nil {
			if _, err := renew(ctx); fenced(err) {
				cancel(errFenced)
				return
			}
		}
	})
	err := work(ctx)
	if fenced(err) || (errors.Is(context.Cause(ctx), errFenced) && err != nil) {
		err = errFenced
	}
	cancel(nil)
	group.Wait()
	return err
}

// retry repeats do until it succeeds, or until it returns an error for which trying again cannot help.
func (a *Agent) retry(ctx context.Context, what string, do func() error) error {
	for {
		err := do()
		if err == nil || final(err) {
			return err
		}
		a.say("%s: %v", what, err)
		if err := a.sleep(ctx, wait(err)); err != nil {
			return err
		}
	}
}

func (a *Agent) reportFailure(ctx context.Context, step string, err error) {
	a.say("%s failed: %v", step, err)
	report := rendezvous.Report{Claim: rendezvous.Claim{Machine: a.MachineID}, Step: step + " failed", Error: err.Error()}
	if err := a.API.Progress(ctx, report); err != nil {
		a.say("the failure could not be reported: %v", err)
	}
}

// say shows a line to people, unless it is the same as the last one.
func (a *Agent) say(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); text != a.said {
		a.said = text
		a.Machine.Say(text)
	}
}

func (a *Agent) sleep(ctx context.Context, d time.Duration) error {
	if a.Sleep != nil {
		return a.Sleep(ctx, d)
	}
	if d <= 0 {
		return ctx.Err()
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-timer.C:
		return nil
	}
}

// final reports whether trying again cannot help after this error.
func final(err error) bool {
	var e *rendezvous.Error
	if !errors.As(err, &e) {
		return errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)
	}
	switch e.Code {
	case rendezvous.CodeUnavailable, rendezvous.CodeWaiting, rendezvous.CodeHeld, rendezvous.CodeConflict, rendezvous.CodeTooSlow,
		rendezvous.CodeInternal:
		return false
	}
	return true
}

// fenced reports whether the error says that this run has lost its lease.
func fenced(err error) bool {
	code := rendezvous.CodeOf(err)
	return err != nil && (code == rendezvous.CodeSuperseded || code == rendezvous.CodeCommitted)
}

// leaseOf returns the lease that an error shows, or nil.
func leaseOf(err error) *rendezvous.Lease {
	var e *rendezvous.Error
	if errors.As(err, &e) {
		return e.Lease
	}
	return nil
}

func committedBy(err error) *rendezvous.Commit {
	if l := leaseOf(err); l != nil && rendezvous.CodeOf(err) == rendezvous.CodeCommitted {
		return l.Committed
	}
	return nil
}

// wait returns the time after which it makes sense to try again.
func wait(err error) time.Duration {
	var e *rendezvous.Error
	if errors.As(err, &e) && e.RetryAfter > 0 {
		return time.Duration(e.RetryAfter) * time.Second
	}
	return pollEvery
}
