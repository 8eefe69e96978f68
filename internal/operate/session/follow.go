package session

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"muster/internal/base/shell"
	"muster/internal/base/terminal"
	"muster/templates"
)

// AwaitOrphanedJob waits for a job whose run has ended or abandoned it. If the job needs a confirmation, it rolls
// back.
func (s *Session) AwaitOrphanedJob(ctx context.Context, n *Node) error {
	return s.followJob(ctx, n, nil)
}

// followJob prints the steps of a machine's job until the job ends, or reaches the step in Job.Until. The parameter
// own is nil for an orphaned job.
func (s *Session) followJob(ctx context.Context, n *Node, own *Job) error {
	p := &jobProgress{poller: s.Poller, machine: n, step: "start", since: time.Now(), lastPrinted: time.Now()}
	defer RunPeriodically(ctx, s.PollInterval, p.printReminder)()
	state, whose := "", ""
	if own == nil {
		whose = "orphaned"
	}
	n.mayRunJob = true
	var confirmErr error
	for {
		seen, err := s.Call(ctx, n, s.UnreachableTimeout(), "job_state "+shell.Quote(state)+" "+whose, nil)
		if err != nil {
			return fmt.Errorf("%w\n%s", err, resumeAdvice)
		}
		state = seen.Trimmed("state")
		outcome, step, _ := strings.Cut(state, " ")
		n.mayRunJob = outcome == "running"
		begun := strings.Fields(seen["begun"])
		p.printStartedSteps(begun)
		p.printLockHolder(seen.Trimmed("lock"))
		switch {
		case outcome == "done":
			return nil
		case outcome != "running":
			return &JobFailure{outcome, step, s.Hints.Relayed(seen["log"]), hasIrreversibleStep(append(begun, step)), confirmErr}
		case step != "start":
			p.printStep(step) // the list of started steps omits the rollback, and is empty for the job of an earlier release
		}
		if own != nil && own.Until.Name != "" && step == own.Until.Name {
			return nil
		}
		if own == nil || step != templates.StepConfirm.Name {
			continue
		}
		if confirmErr = s.confirmJob(ctx, own); confirmErr != nil {
			s.Progressf("  %s: not confirmed yet: %s", n.Name, WithoutAdvice(confirmErr))
		}
	}
}

// confirmJob runs the job's Check, and then confirms the job. It uses a new pod, which proves that the machine can
// still start pods.
func (s *Session) confirmJob(ctx context.Context, j *Job) error {
	if err := j.Check(ctx); err != nil {
		return err
	}
	pod, err := s.StartPod(ctx, j.node, false)
	if err != nil {
		return err
	}
	_, err = s.Exec(ctx, pod, "confirm_job", nil)
	return errors.Join(err, s.DeletePod(ctx, pod))
}

// jobProgress tracks which steps of a job have been printed.
type jobProgress struct {
	poller  *Poller
	machine *Node
	// mu guards the other fields.
	mu                 sync.Mutex
	shown              []string
	step, lock         string
	since, lastPrinted time.Time
}

func (p *jobProgress) printStartedSteps(steps []string) {
	for _, step := range steps {
		p.printStep(step)
	}
}

// printLockHolder prints the process that holds the package manager's lock, whenever the holder changes.
func (p *jobProgress) printLockHolder(holder string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if holder != "" && holder != p.lock {
		p.lock = holder
		p.poller.Progressf("  %s: waiting for %s, which holds the package manager's lock", p.machine.Name, terminal.Masked(holder))
	}
}

// printStep prints a step, unless it was already printed.
func (p *jobProgress) printStep(step string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if slices.Contains(p.shown, step) {
		return
	}
	p.shown = append(p.shown, step)
	p.step = step
	p.since = time.Now()
	p.lastPrinted = p.since
	p.poller.PrintStep(p.machine, "step %s", step)
}

// printReminder periodically prints the current step again, even while the API is unavailable and no call returns.
func (p *jobProgress) printReminder() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.lastPrinted) >= 30*p.poller.PollInterval {
		p.lastPrinted = time.Now()
		p.poller.PrintStep(p.machine, "still at %s (%.0f s)", p.step, time.Since(p.since).Seconds())
	}
}
