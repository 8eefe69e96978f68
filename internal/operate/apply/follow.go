package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"muster/internal/base/shell"
	"muster/templates"
)

// origin says whose job a machine works on. It is the last argument of the call job_state.
type origin string

const (
	own origin = ""
	// orphaned is the job of a run that has ended. It undoes itself if it needs a confirmation.
	orphaned origin = "orphaned"
)

// follow shows the steps of the machine's job until it has ended, or until the job of gen remove waits for the cluster.
func (r *run) follow(ctx context.Context, m *machine, whose origin) error {
	p := &progress{run: r, machine: m, step: "start", since: time.Now(), said: time.Now()}
	defer r.every(ctx, r.Pause, p.remind)()
	state := ""
	for {
		seen, err := r.call(ctx, m, r.patience(), "job_state "+shell.Quote(state)+" "+string(whose), nil)
		if err != nil {
			return fmt.Errorf("the machine finishes or undoes its job alone, and the same command goes on from there: %w", err)
		}
		state = seen.Word("state")
		outcome, step, _ := strings.Cut(state, " ")
		begun := strings.Fields(seen["begun"])
		p.showBegun(begun)
		switch {
		case outcome == "done":
			return nil
		case outcome != "running":
			return &jobFailure{outcome, step, seen["log"], hasLastingStep(append(begun, step))}
		case step != "start":
			p.show(step) // the undo is no step, and the job of an earlier release lists none
		}
		if step == "leave" && whose == own {
			return nil
		}
		if step != "confirm" || whose != own {
			continue
		}
		if err := r.confirm(ctx, m); err != nil {
			r.say("  %s: not confirmed yet: %s", m.name, withoutAdvice(err))
		}
	}
}

func hasLastingStep(names []string) bool {
	return slices.ContainsFunc(templates.ApplySteps, func(s templates.JobStep) bool {
		return s.Impact == templates.Lasting && slices.Contains(names, s.Name)
	})
}

// progress is what people know of a job.
type progress struct {
	run     *run
	machine *machine
	// mu guards the other fields.
	mu          sync.Mutex
	shown       []string
	step        string
	since, said time.Time
}

func (p *progress) showBegun(steps []string) {
	for _, step := range steps {
		p.show(step)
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
	p.run.sayStep(p.machine, "step %s", step)
}

// remind repeats the present step, also while the API is away and no call returns.
func (p *progress) remind() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.said) >= 30*p.run.Pause {
		p.said = time.Now()
		p.run.sayStep(p.machine, "still at %s (%.0f s)", p.step, time.Since(p.since).Seconds())
	}
}
