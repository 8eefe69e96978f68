package session

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"muster/internal/base/panics"
	"muster/internal/base/terminal"
	"muster/internal/operate/kubeapi"
)

// mostShown is the number of machines up to which each one's steps are shown while they work together.
const mostShown = 8

// Progressf writes a line of progress.
func (p *Pacer) Progressf(format string, args ...any) {
	p.printing.Lock()
	defer p.printing.Unlock()
	lines := strings.Split(fmt.Sprintf(format, args...), "\n")
	for i, line := range lines {
		lines[i] = terminal.Masked(line)
	}
	fmt.Fprintln(p.progress, strings.Join(lines, "\n    "))
}

// WithoutAdvice returns the first line of an error. The advice that follows is too early while the cause may pass.
func WithoutAdvice(err error) string {
	cause, _, _ := strings.Cut(err.Error(), "\n")
	return cause
}

// SayStep says what a machine does, unless it is one of many.
func (p *Pacer) SayStep(n *Node, format string, args ...any) {
	if !n.hushed {
		p.Progressf("  %s: %s", n.Name, fmt.Sprintf(format, args...))
	}
}

// hush hides the steps of machines until end is called.
func hush(machines []*Node) (end func()) {
	set := func(hushed bool) {
		for _, n := range machines {
			n.hushed = hushed
		}
	}
	set(true)
	return func() { set(false) }
}

// Summarize shows many machines as a whole, and not their steps, until end is called.
func (p *Pacer) Summarize(ctx context.Context, nodes []*Node) (end func()) {
	if len(nodes) <= mostShown {
		return func() {}
	}
	p.Progressf("  %s", NamesOf(nodes))
	show, begin := hush(nodes), time.Now()
	stop := Every(ctx, 30*p.Pause, func() {
		p.Progressf("  still at these %d machines (%.0f s)", len(nodes), time.Since(begin).Seconds())
	})
	return func() {
		stop()
		show()
	}
}

// Every calls a function regularly until stop is called.
func Every(ctx context.Context, pause time.Duration, call func()) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var caller sync.WaitGroup
	caller.Go(func() {
		defer panics.Catch()
		for kubeapi.Sleep(ctx, pause) == nil {
			call()
		}
	})
	return func() {
		cancel()
		caller.Wait()
	}
}

// Counted is AtOnce for work that may take long. Of many machines it shows only how many are done.
func Counted[M Machine](p *Pacer, do func(context.Context, M) error) func(context.Context, []M) error {
	return func(ctx context.Context, machines []M) error {
		if len(machines) <= mostShown {
			return AtOnce(do)(ctx, machines)
		}
		defer hush(NodesOf(machines))()
		var done atomic.Int64
		begin := time.Now()
		defer Every(ctx, 15*p.Pause, func() {
			now := int(done.Load())
			p.Progressf("  %d of %d machines%s", now, len(machines), TimeLeft(begin, now, len(machines)))
		})()
		return AtOnce(func(ctx context.Context, n M) error {
			defer done.Add(1)
			return do(ctx, n)
		})(ctx, machines)
	}
}

// TimeLeft supposes that the parts that are left take as long as those that are done.
func TimeLeft(begin time.Time, done, all int) string {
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
