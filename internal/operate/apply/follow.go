package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"muster/internal/base/fault"
	"muster/internal/base/shell"
	"muster/internal/operate/apply/kubeapi"
)

// origin says whose job a machine works on. It is the last argument of the call job_state.
type origin string

const (
	own origin = ""
	// orphaned is the job of a run that has ended. It undoes itself if it needs a confirmation.
	orphaned origin = "orphaned"
)

// follow shows the steps of the machine's job until it has ended.
func (r *run) follow(ctx context.Context, m *machine, whose origin) error {
	p := &progress{run: r, name: m.name, step: "start", since: time.Now(), said: time.Now()}
	defer p.remind(ctx)()
	state := ""
	for {
		seen, err := r.call(ctx, m, r.patience(), "job_state "+shell.Quote(state)+" "+string(whose), nil)
		if err != nil {
			return fmt.Errorf("the machine finishes or undoes its job alone, and the next gen apply goes on from there: %w", err)
		}
		state = seen.Word("state")
		outcome, step, _ := strings.Cut(state, " ")
		p.showBegun(strings.Fields(seen["begun"]))
		switch {
		case outcome == "done":
			return nil
		case outcome != "running":
			return &jobFailure{outcome, step, seen["log"]}
		case step != "start":
			p.show(step) // the undo is no step, and the job of an earlier release lists none
		}
		if step != "confirm" || whose != own {
			continue
		}
		if err := r.confirm(ctx, m); err != nil {
			r.say("  %s: %v", m.name, err)
		}
	}
}

// progress is what people know of a job.
type progress struct {
	run  *run
	name string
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
	p.run.say("  %s: step %s", p.name, step)
}

// remind repeats the present step until stop is called, also while the API is away and no call returns.
func (p *progress) remind(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var reminder sync.WaitGroup
	reminder.Go(func() {
		defer fault.Catch()
		for kubeapi.Sleep(ctx, p.run.Pause) == nil {
			p.mu.Lock()
			if time.Since(p.said) >= 30*p.run.Pause {
				p.said = time.Now()
				p.run.say("  %s: still at %s (%.0f s)", p.name, p.step, time.Since(p.since).Seconds())
			}
			p.mu.Unlock()
		}
	})
	return func() {
		cancel()
		reminder.Wait()
	}
}
