package session

import (
	"context"
	"errors"
	"io"
	"math"
	"sync"
	"time"

	"muster/internal/base/hint"
	"muster/internal/operate/kubeapi"
)

// Poller waits, and tells people how far the run is.
type Poller struct {
	// Timeout, Pause and Hints are those of Config.
	Timeout, PollInterval time.Duration
	Hints                 hint.Formatter
	printing              sync.Mutex
	progress              io.Writer
}

// UnreachableTimeout is how long a machine or the API may be out of reach: until a step has failed, and the machine has undone it.
func (p *Poller) UnreachableTimeout() time.Duration { return 3*p.Timeout + 300*p.PollInterval }

// ScaleTimeout lets a longer timeout give slow machines more time for a short task too.
func (p *Poller) ScaleTimeout(limit time.Duration) time.Duration {
	return time.Duration(float64(limit) * max(1, float64(p.Timeout)/float64(DefaultTimeout)))
}

// Await repeats a check until it succeeds. After the limit it returns the check's last error.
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

// AwaitProgress is Await, but its limit begins again whenever the check has counted more than ever before.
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

// AwaitOrWarn fails only if the run is stopped.
func (p *Poller) AwaitOrWarn(ctx context.Context, limit time.Duration, check func() error) error {
	if err := p.Await(ctx, limit, check); err != nil && ctx.Err() == nil {
		p.Progressf("  warning: %v", err)
	}
	return context.Cause(ctx)
}

type permanentError struct{ error }

func (f permanentError) Unwrap() error { return f.error }

// Permanent marks an error that waiting does not mend.
func Permanent(err error) error { return permanentError{err} }

// IsPermanent reports whether an error has that mark.
func IsPermanent(err error) bool { return errors.As(err, new(permanentError)) }
