package journal

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// These are the limits of one log query. Source: pkg/kubelet/kubelet_server_journal.go of Kubernetes 1.30 and 1.37.
const (
	MaxLines    = 100000
	maxServices = 4
	// queryTimeout is the time after which the kubelet kills journalctl, and ends its answer without an error.
	queryTimeout = 30 * time.Second
)

const (
	// answerTimeout limits the first request, because the API server waits 30 seconds for a machine that is off.
	answerTimeout = 10 * time.Second
	// firstTail is the number of lines that a request with Since asks for first.
	firstTail = 1000
)

// kubelet sends the log queries of one Request.
type kubelet struct {
	api     *kubeapi.Client
	node    kubeapi.Node
	request Request
}

// checkLogQuery returns an error unless the kubelet answers log queries. It sends an empty query, which an enabled
// log query rejects without reading the journal. A disabled one lists /var/log instead.
func (k kubelet) checkLogQuery(ctx context.Context) error {
	node := session.NewNode(k.node)
	if node.IsKubeletUnreachable() { // a kubelet that does not reach the API cannot authorize a request either
		return ErrSilent
	}
	limited, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	_, err := k.api.GetFromKubelet(limited, node.Name, "/logs/?query=")
	isDisabled := err == nil || kubeapi.HasStatusCode(err, http.StatusMethodNotAllowed)
	switch {
	case kubeapi.HasStatusCode(err, http.StatusBadRequest):
		return nil
	case isDisabled && !node.Kubelet.HasLogQuery():
		return ErrTooOld
	case isDisabled:
		return ErrDisabled
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case limited.Err() != nil:
		return fmt.Errorf("%w within %s", ErrNoAnswer, answerTimeout)
	}
	return fmt.Errorf("%w: %w", ErrNoAnswer, err)
}

// readServices returns the newest entries of some services in one boot. With Since, it asks for more and more lines
// until it has an older entry.
func (k kubelet) readServices(ctx context.Context, services []string, boot int) (entries []Entry, bootExists bool, err error) {
	lines := k.request.Lines
	if !k.request.Since.IsZero() {
		lines = min(lines, firstTail)
	}
	for {
		text, err := k.query(ctx, services, boot, lines)
		if err != nil {
			return nil, false, err
		}
		entries, failure := parseEntries(text, k.request.Now)
		if len(entries) == 0 && failure != "" && boot == 0 {
			return nil, false, errors.New("journalctl has failed: " + failure)
		}
		if len(entries) < lines || lines == k.request.Lines || slices.ContainsFunc(entries, k.request.isTooOld) {
			return entries, len(entries) > 0 || bytes.Contains(text, []byte(noEntries)), nil
		}
		lines = min(10*lines, k.request.Lines)
	}
}

func (k kubelet) query(ctx context.Context, services []string, boot, lines int) ([]byte, error) {
	tooSlow := fmt.Errorf("its kubelet has not sent %d lines within %s: ask for fewer with -n", lines, queryTimeout)
	ctx, cancel := context.WithTimeoutCause(ctx, queryTimeout, tooSlow)
	defer cancel()
	query := url.Values{"query": services, "boot": {strconv.Itoa(boot)}, "tailLines": {strconv.Itoa(lines)}}
	text, err := k.api.GetFromKubelet(ctx, k.node.Metadata.Name, "/logs/?"+query.Encode())
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoAnswer, err)
	}
	return text, nil
}
