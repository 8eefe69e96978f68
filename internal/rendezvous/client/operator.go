package client

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"time"

	"muster/internal/rendezvous"
	"muster/internal/rendezvous/health"
	"muster/internal/secrets/credential"
)

// Access grants or revokes a user's cluster-admin rights.
func (c *Client) Access(ctx context.Context, asked rendezvous.AccessRequest) (rendezvous.AccessResponse, error) {
	return post[rendezvous.AccessResponse](ctx, c, "/v1/operator/access", asked)
}

// Health returns the local health report of the control plane that responds. Earlier releases ignore the query
// parameter, which Health reports as an unknown call.
func (c *Client) Health(ctx context.Context) (rendezvous.Health, error) {
	answer, err := get[rendezvous.HealthResponse](ctx, c, "/v1/status?of=machine")
	if err != nil {
		return rendezvous.Health{}, err
	}
	if answer.Machine == nil {
		return rendezvous.Health{}, rendezvous.NewUnknownCallError()
	}
	return *answer.Machine, nil
}

// Marks returns Muster's labels and annotations of all Nodes. For an earlier release, it returns an unknown-call
// error.
func (c *Client) Marks(ctx context.Context) (map[string]rendezvous.NodeMarks, error) {
	answer, err := get[rendezvous.MarksResponse](ctx, c, "/v1/status?of=nodes")
	if err != nil {
		return nil, err
	}
	if answer.Marks == nil {
		return nil, rendezvous.NewUnknownCallError()
	}
	return answer.Marks, nil
}

// Check runs the cluster health checks on a control plane. For an earlier release, it returns an unknown-call error.
func (c *Client) Check(ctx context.Context, wanted health.CheckOptions) (health.Report, error) {
	text, err := json.Marshal(wanted)
	if err != nil {
		return health.Report{}, err
	}
	answer, err := get[health.ReportResponse](ctx, c, "/v1/status?of=cluster&wanted="+url.QueryEscape(string(text)))
	if err != nil {
		return health.Report{}, err
	}
	if answer.Health == nil {
		return health.Report{}, rendezvous.NewUnknownCallError()
	}
	return *answer.Health, nil
}

// Backup requests a new backup from the first server, without failover, and writes the backup to w. After an error, w
// may hold partial data.
func (c *Client) Backup(ctx context.Context, asked rendezvous.BackupRequest, w io.Writer) error {
	body, err := json.Marshal(asked)
	if err != nil {
		return err
	}
	return c.postStream(ctx, "/v1/operator/backup", http.Header{"Content-Type": {"application/json"}}, bytes.NewReader(body), w)
}

// Restore uploads a backup and its file key to the first server, without failover. That server must be waiting for the
// backup.
func (c *Client) Restore(ctx context.Context, key credential.Secret, backup io.Reader) error {
	return c.postStream(ctx, "/v1/operator/restore", http.Header{
		"Content-Type": {"application/octet-stream"}, rendezvous.FileKeyHeader: {base64.StdEncoding.EncodeToString(key.Reveal())},
		"Expect": {"100-continue"}, // Let the server refuse before the backup is uploaded.
	}, backup, io.Discard)
}

// streamIdleTimeout is how long a backup transfer may stall. It is longer than the server's timeouts.
const streamIdleTimeout = 2 * time.Minute

func (c *Client) postStream(ctx context.Context, path string, header http.Header, body io.Reader, answer io.Writer) error {
	server := c.servers[0]
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	idleTimer := time.AfterFunc(streamIdleTimeout, func() { cancel(errors.New("nothing has moved for minutes")) })
	defer idleTimer.Stop()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+server+path,
		&idleTimeoutReader{from: body, idleTimer: idleTimer})
	if err != nil {
		return rendezvous.Errorf(rendezvous.CodeInternal, "the request cannot be made: %w", err)
	}
	request.Header = header
	request.Header.Set("User-Agent", c.agent)
	transport := c.http.Transport.(*http.Transport).Clone()
	transport.ResponseHeaderTimeout = 0
	transport.ExpectContinueTimeout = callTimeout
	transport.DisableKeepAlives = true
	response, err := (&http.Client{Transport: transport, CheckRedirect: c.http.CheckRedirect}).Do(request)
	if err != nil {
		return unreached(server, err)
	}
	defer func() { _ = response.Body.Close() }() // The body is only read, so a Close error is irrelevant.
	if response.StatusCode != http.StatusOK {
		_, err := read(server, response)
		return err
	}
	from := &idleTimeoutReader{from: response.Body, idleTimer: idleTimer}
	if _, err = io.Copy(answer, from); from.err != nil {
		return rendezvous.Caused(rendezvous.CodeUnavailable, err, "the answer of %s broke off (%v): its log may say why", server, err)
	}
	return err
}

// idleTimeoutReader resets an idle timer on every Read. It records read errors, so that the caller can distinguish
// them from write errors.
type idleTimeoutReader struct {
	from      io.Reader
	idleTimer *time.Timer
	err       error
}

func (w *idleTimeoutReader) Read(p []byte) (int, error) {
	w.idleTimer.Reset(streamIdleTimeout)
	n, err := w.from.Read(p)
	if err != io.EOF {
		w.err = err
	}
	return n, err
}
