package sitemirror

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"muster/internal/download"
)

const (
	// maxRetries is how often a request to a busy server is repeated. The pause doubles each time.
	maxRetries = 6
	// maxPause ends the retries if a server asks for more, as Docker Hub does when its quota is used up.
	maxPause = 5 * time.Minute
	// maxDenials is how often a denied request is repeated with a new token or signed URL.
	maxDenials = 2
)

// retrier repeats downloads. It is safe for concurrent use.
type retrier struct {
	firstPause time.Duration
	// notice may be nil.
	notice func(text string)
	// down is the set of servers that have stayed busy through all retries. Their thousands of other files get one
	// attempt each, until one succeeds. announced is the set of servers that notice has been called for.
	down, announced sync.Map
}

// serverOf returns the host or registry in a key of the lock.
func serverOf(key string) string {
	server, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(key, "v2/"), "http/"), "/")
	return server
}

func (r *retrier) do(ctx context.Context, server string, attempt func() error) error {
	for retries, denials := 0, 0; ; {
		err := attempt()
		if err == nil {
			r.down.Delete(server)
			return nil
		}
		if errors.Is(err, download.ErrDenied) && denials < maxDenials {
			denials++
			continue
		}
		if !download.IsTransient(err) || ctx.Err() != nil {
			return err
		}
		pause := r.firstPause << retries
		if busy, is := errors.AsType[*download.BusyError](err); is {
			pause = max(pause, busy.RetryAfter)
		}
		if pause > maxPause {
			return fmt.Errorf("%w; try again in %s", err, pause.Round(time.Minute))
		}
		if _, isDown := r.down.Load(server); isDown || retries == maxRetries {
			r.down.Store(server, true)
			return err
		}
		if _, isAnnounced := r.announced.Swap(server, true); !isAnnounced && r.notice != nil {
			r.notice(server + " is busy, so gen waits and tries again")
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(pause):
			retries++
		}
	}
}
