package session

import (
	"context"
	"errors"
	"io"
	"math"
	"sync"
	"time"

	"muster/internal/base/code"
	"muster/internal/base/hint"
	"muster/internal/operate/kubeapi"
)

// Poller polls for conditions, and prints the progress of the run.
type Poller struct {
	// Timeout, PollInterval, Second and Hints are copied from Config.
	Timeout, PollInterval, Second time.Duration
	Hints                         hint.Formatter
	// printing guards progress and warnings.
	printing sync.Mutex
	progress io.Writer
	warnings PlanLines
}

// UnreachableTimeout returns how long a machine or the API may be unreachable. The time is long enough for a step to
// fail, and for the machine to roll it back.
func (p *Poller) UnreachableTimeout() time.Duration { return 3*p.Timeout + 300*p.PollInterval }

// ScaleTimeout scales a fixed limit by the ratio of Timeout to DefaultTimeout, so that a longer -timeout also gives
// slow machines more time for short tasks. It never shortens the limit.
func (p *Poller) ScaleTimeout(limit time.Duration) time.Duration {
	return time.Duration(float64(limit) * max(1, float64(p.Timeout)/float64(DefaultTimeout)))
}

// Await repeats a check until it succeeds. It returns the check's last error if limit has passed, or if the error is
// Permanent.
func (p *Poller) Await(ctx context.Context, limit time.Duration, check func() error) error {
	begin, lastPrinted := time.Now(), time.Now()
	for {
		err := check()
		if err == nil || time.Since(begin) >= limit || IsPermanent(err) {
			return err
		}
		if time.Since(lastPrinted) > 30*time.Second {
			lastPrinted = time.Now()
			p.Progressf("  waiting: %s", WithoutAdvice(err))
		}
		if err := kubeapi.Sleep(ctx, p.PollInterval); err != nil {
			return err
		}
	}
}

// AwaitProgress is like Await, but restarts the limit whenever the check returns a new highest count.
func (p *Poller) AwaitProgress(ctx context.Context, limit func() time.Duration, check func() (done int, err error)) error {
	most, since := 0, time.Now()
	return p.Await(ctx, math.MaxInt64, func() error {
		done, err := check()
		if done > most {
			most = done
			since = time.Now()
		}
		if err != nil && time.Since(since) >= limit() {
			return Permanent(err)
		}
		return err
	})
}

// AwaitOrWarn is like Await, but reports a failure as a warning. It returns an error only if ctx is canceled.
func (p *Poller) AwaitOrWarn(ctx context.Context, limit time.Duration, cause code.Code, machine string, check func() error) error {
	if err := p.Await(ctx, limit, check); err != nil && ctx.Err() == nil {
		p.Warnf(cause, machine, "%v", err)
	}
	return context.Cause(ctx)
}

type permanentError struct{ error }

func (f permanentError) Unwrap() error { return f.error }

// Permanent marks an error that Await must not retry.
func Permanent(err error) error { return permanentError{err} }

// IsPermanent reports whether err was marked with Permanent.
func IsPermanent(err error) bool { return errors.As(err, new(permanentError)) }
