package apply

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"muster/internal/base/fault"
	"muster/internal/base/problem"
	"muster/internal/base/terminal"
	"muster/internal/operate/apply/kubeapi"
)

// mostShown is the number of machines up to which each one's steps are shown while they work together.
const mostShown = 8

func (r *run) say(format string, args ...any) {
	r.printing.Lock()
	defer r.printing.Unlock()
	lines := strings.Split(fmt.Sprintf(format, args...), "\n")
	for i, line := range lines {
		lines[i] = terminal.Masked(line)
	}
	fmt.Fprintln(r.Progress, strings.Join(lines, "\n    "))
}

// withoutAdvice returns the first line of an error. The advice that follows is too early while the cause may pass.
func withoutAdvice(err error) string {
	cause, _, _ := strings.Cut(err.Error(), "\n")
	return cause
}

// sayStep says what a machine does, unless it is one of many.
func (r *run) sayStep(m *machine, format string, args ...any) {
	if !m.hushed {
		r.say("  %s: %s", m.name, fmt.Sprintf(format, args...))
	}
}

// hush hides the steps of machines until end is called.
func hush(machines []*machine) (end func()) {
	set := func(hushed bool) {
		for _, m := range machines {
			m.hushed = hushed
		}
	}
	set(true)
	return func() { set(false) }
}

func namesOf(machines []*machine) string {
	var names []string
	for _, m := range machines {
		names = append(names, m.name)
	}
	return problem.Names(names)
}

// every calls a function regularly until stop is called.
func (r *run) every(ctx context.Context, pause time.Duration, call func()) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var caller sync.WaitGroup
	caller.Go(func() {
		defer fault.Catch()
		for kubeapi.Sleep(ctx, pause) == nil {
			call()
		}
	})
	return func() {
		cancel()
		caller.Wait()
	}
}

// counted is atOnce for work that may take long. Of many machines it shows only how many are done.
func (r *run) counted(do func(context.Context, *machine) error) func(context.Context, []*machine) error {
	return func(ctx context.Context, machines []*machine) error {
		if len(machines) <= mostShown {
			return atOnce(do)(ctx, machines)
		}
		defer hush(machines)()
		var done atomic.Int64
		begin := time.Now()
		defer r.every(ctx, 15*r.Pause, func() {
			now := int(done.Load())
			r.say("  %d of %d machines%s", now, len(machines), timeLeft(begin, now, len(machines)))
		})()
		return atOnce(func(ctx context.Context, m *machine) error {
			defer done.Add(1)
			return do(ctx, m)
		})(ctx, machines)
	}
}

// timeLeft supposes that the parts that are left take as long as those that are done.
func timeLeft(begin time.Time, done, all int) string {
	if done == 0 {
		return ""
	}
	left := time.Since(begin) / time.Duration(done) * time.Duration(all-done)
	switch minutes := int(left.Round(time.Minute).Minutes()); {
	case left < 90*time.Second:
		return fmt.Sprintf("; about %.0f s left", max(1, left.Seconds()))
	case minutes < 90:
		return fmt.Sprintf("; about %d min left", minutes)
	default:
		return fmt.Sprintf("; about %d h %d min left", minutes/60, minutes%60)
	}
}
