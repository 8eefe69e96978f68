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

// AwaitOrphan follows a job whose run has ended or given it up. It undoes itself if it needs a confirmation.
func (s *Session) AwaitOrphan(ctx context.Context, n *Node) error { return s.follow(ctx, n, nil) }

// follow shows the steps of the machine's job until it has ended, or has come to its step Until. own is nil for the
// job of another run.
func (s *Session) follow(ctx context.Context, n *Node, own *Job) error {
	p := &progress{pacer: s.Pacer, machine: n, step: "start", since: time.Now(), said: time.Now()}
	defer Every(ctx, s.Pause, p.remind)()
	state, whose := "", ""
	if own == nil {
		whose = "orphaned"
	}
	n.works = true
	var objection error
	for {
		seen, err := s.Call(ctx, n, s.UnreachableTimeout(), "job_state "+shell.Quote(state)+" "+whose, nil)
		if err != nil {
			return fmt.Errorf("%w\n%s", err, howToResume)
		}
		state = seen.Word("state")
		outcome, step, _ := strings.Cut(state, " ")
		n.works = outcome == "running"
		begun := strings.Fields(seen["begun"])
		p.showBegun(begun)
		p.showLock(seen.Word("lock"))
		switch {
		case outcome == "done":
			return nil
		case outcome != "running":
			return &JobFailure{outcome, step, s.Hints.Relayed(seen["log"]), hasLastingStep(append(begun, step)), objection}
		case step != "start":
			p.show(step) // the undo is no step, and the job of an earlier release lists none
		}
		if own != nil && own.Until.Name != "" && step == own.Until.Name {
			return nil
		}
		if own == nil || step != templates.StepConfirm.Name {
			continue
		}
		if objection = s.confirm(ctx, own); objection != nil {
			s.Progressf("  %s: not confirmed yet: %s", n.Name, WithoutAdvice(objection))
		}
	}
}

// confirm goes through a new pod, which shows that the machine still starts one.
func (s *Session) confirm(ctx context.Context, j *Job) error {
	if err := j.Check(ctx); err != nil {
		return err
	}
	pod, err := s.StartPod(ctx, j.node, false)
	if err != nil {
		return err
	}
	_, err = s.Exec(ctx, pod, "confirm_job", nil)
	return errors.Join(err, s.DropPod(ctx, pod))
}

// progress is what people know of a job.
type progress struct {
	pacer   *Pacer
	machine *Node
	// mu guards the other fields.
	mu          sync.Mutex
	shown       []string
	step, lock  string
	since, said time.Time
}

func (p *progress) showBegun(steps []string) {
	for _, step := range steps {
		p.show(step)
	}
}

// showLock names each holder of the package manager's lock once.
func (p *progress) showLock(holder string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if holder != "" && holder != p.lock {
		p.lock = holder
		p.pacer.Progressf("  %s: waiting for %s, which holds the package manager's lock", p.machine.Name, terminal.Masked(holder))
	}
}

// show names a step once.
func (p *progress) show(step string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if slices.Contains(p.shown, step) {
		return
	}
	p.shown = append(p.shown, step)
	p.step = step
	p.since = time.Now()
	p.said = p.since
	p.pacer.SayStep(p.machine, "step %s", step)
}

// remind repeats the present step, also while the API is away and no call returns.
func (p *progress) remind() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.said) >= 30*p.pacer.Pause {
		p.said = time.Now()
		p.pacer.SayStep(p.machine, "still at %s (%.0f s)", p.step, time.Since(p.since).Seconds())
	}
}
