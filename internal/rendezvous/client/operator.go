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

// Access gives a person the rights of an administrator, or ends them.
func (c *Client) Access(ctx context.Context, asked rendezvous.AccessRequest) (rendezvous.AccessResponse, error) {
	return post[rendezvous.AccessResponse](ctx, c, "/v1/operator/access", asked)
}

// Health returns what the control plane that answers sees by itself. A program of an earlier release ignores the
// question, so that is reported like a call that it lacks.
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

// Marks returns the marks of all Nodes. An earlier release ignores the question, as it does that of Health.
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

// Check asks whether the cluster works. An earlier release ignores the question, as it does that of Health.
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

// Backup writes a new backup of the first server to w. It asks no other server. After an error, w may have a part of it.
func (c *Client) Backup(ctx context.Context, asked rendezvous.BackupRequest, w io.Writer) error {
	body, err := json.Marshal(asked)
	if err != nil {
		return err
	}
	return c.stream(ctx, "/v1/operator/backup", http.Header{"Content-Type": {"application/json"}}, bytes.NewReader(body), w)
}

// Restore sends a backup and its key to the first server, which has to wait for it. It asks no other server.
func (c *Client) Restore(ctx context.Context, key credential.Secret, backup io.Reader) error {
	return c.stream(ctx, "/v1/operator/restore", http.Header{
		"Content-Type": {"application/octet-stream"}, rendezvous.FileKeyHeader: {base64.StdEncoding.EncodeToString(key.Reveal())},
		"Expect": {"100-continue"}, // a refusal comes before the backup is sent
	}, backup, io.Discard)
}

// streamIdleTimeout is how long a backup may make no progress on its way. It is longer than the server's own limits.
const streamIdleTimeout = 2 * time.Minute

func (c *Client) stream(ctx context.Context, path string, header http.Header, body io.Reader, answer io.Writer) error {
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
	defer func() { _ = response.Body.Close() }() // it is only read, so an error means nothing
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

// idleTimeoutReader is a reader that starts a timer anew whenever it is read, and remembers its own failure.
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
