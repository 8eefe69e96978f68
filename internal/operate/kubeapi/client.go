// Package kubeapi is a minimal Kubernetes API client for gen. It retries requests while API servers restart. Start
// reading at Client.Do.
package kubeapi

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// ClientConfig holds the addresses and credentials for a cluster's API.
type ClientConfig struct {
	// Servers lists the API servers as HOST:PORT, in order of preference.
	Servers []string
	TLS     *tls.Config
	// Token is empty if TLS has a client certificate.
	Token string
	// UserAgent appears in the audit log. It must be empty, or begin with FieldManager and a slash.
	UserAgent string
	// Proxy is the proxy-url of a kubeconfig, or nil.
	Proxy *url.URL
	// InProcess, if not nil, handles all requests instead of the network.
	InProcess InProcessServer
}

// InProcessServer is a fake API server for tests. It avoids TLS handshakes, which would take half of the tests' time.
type InProcessServer interface {
	http.RoundTripper
	Exec(ctx context.Context, pod string, command []string, input []byte) ([]byte, error)
}

// Client is a Kubernetes API client. It opens a new connection for each request, so that a response proves that the
// server is currently reachable.
type Client struct {
	// RetryTimeout is how long a request is retried while no API server answers. RetryInterval is the time between
	// attempts.
	RetryTimeout, RetryInterval time.Duration
	login                       func(context.Context) (ClientConfig, error)
	access                      atomic.Pointer[ClientConfig]
	routeIndex                  atomic.Int64
}

// New calls login, and returns a client. The client logs in again if it loses its permissions, which happens when a
// concurrent run of gen cleans up its ClusterRoleBinding.
func New(ctx context.Context, login func(context.Context) (ClientConfig, error), retryTimeout, retryInterval time.Duration) (*Client,
	error) {
	c := &Client{RetryTimeout: retryTimeout, RetryInterval: retryInterval, login: login}
	return c, c.logIn(ctx)
}

func (c *Client) logIn(ctx context.Context) error {
	access, err := c.login(ctx)
	if err == nil {
		c.access.Store(&access)
	}
	return err
}

// StatusError is an error response from the API server (a metav1.Status).
type StatusError struct {
	Code    int
	Status  string
	Reason  string
	Message string
	Details struct{ Causes []StatusCause }
}

// StatusCause is one entry in the details of a StatusError.
type StatusCause struct{ Reason, Message, Field string }

// HasCause reports whether err is a StatusError with the given cause, such as NamespaceTerminating.
func HasCause(err error, reason string) bool {
	var status *StatusError
	return errors.As(err, &status) && slices.ContainsFunc(status.Details.Causes, func(c StatusCause) bool { return c.Reason == reason })
}

func (s *StatusError) Error() string {
	text := s.Message
	for _, cause := range s.Details.Causes {
		if !strings.Contains(text, cause.Message) {
			text += " " + cause.Message
		}
	}
	return text
}

// HasStatusCode reports whether err is a StatusError with the given HTTP status code.
func HasStatusCode(err error, code int) bool {
	var status *StatusError
	return errors.As(err, &status) && status.Code == code
}

// Object is an untyped JSON object, such as a request body.
type Object = map[string]any

// Get reads an object, and decodes it into a struct. A *[]byte receives the raw response instead.
func (c *Client) Get(ctx context.Context, path string, into any) error {
	return c.Do(ctx, http.MethodGet, path, nil, into)
}

// Patch sends a merge patch.
func (c *Client) Patch(ctx context.Context, path string, patch Object) error {
	return c.Do(ctx, http.MethodPatch, path, patch, nil)
}

// Delete deletes an object. A missing object is not an error.
func (c *Client) Delete(ctx context.Context, path string) error {
	err := c.Do(ctx, http.MethodDelete, path, nil, nil)
	if HasStatusCode(err, http.StatusNotFound) {
		return nil
	}
	return err
}

// List returns the items at a path.
func List[T any](ctx context.Context, c *Client, path string) ([]T, error) {
	var list struct{ Items []T }
	err := c.Get(ctx, path, &list)
	return list.Items, err
}

// firstPageSize is the number of items that Scan requests first. Each further page is four times as large.
const firstPageSize = 10

// Scan yields the items at a path that has a query. It reads them in pages, so a caller that stops early reads few.
func Scan[T any](ctx context.Context, c *Client, path string) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for size, next := firstPageSize, ""; ; size *= 4 {
			var page struct {
				Metadata struct{ Continue string }
				Items    []T
			}
			if err := c.Get(ctx, fmt.Sprintf("%s&limit=%d&continue=%s", path, size, url.QueryEscape(next)), &page); err != nil {
				yield(*new(T), err)
				return
			}
			for _, item := range page.Items {
				if !yield(item, nil) {
					return
				}
			}
			next = page.Metadata.Continue
			if next == "" {
				return
			}
		}
	}
}

// Do sends a request, and retries it after connection errors and transient errors. The request may therefore take
// effect more than once.
func (c *Client) Do(ctx context.Context, method, path string, body, into any) error {
	return c.sendWithRetries(ctx, method, path, body, into, (*StatusError).isTransient)
}

// Evict requests the eviction of a pod. Unlike Do, it does not retry when the API server reports that it is busy.
// Disruption budgets and webhooks refuse with the same status codes as a busy server, so only the caller can decide
// how long to retry.
func (c *Client) Evict(ctx context.Context, pod Pod, dryRun bool) error {
	path, options := pod.Path()+"/eviction", Object{"preconditions": Object{"uid": pod.Metadata.UID}}
	if dryRun { // some webhooks read the query parameter, and others read deleteOptions
		path += "?dryRun=All"
		options["dryRun"] = []string{"All"}
	}
	body := Object{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": Object{"name": pod.Metadata.Name}, "deleteOptions": options}
	return c.sendWithRetries(ctx, http.MethodPost, path, body, nil, func(s *StatusError, _ int) bool { return s.isGatewayError() })
}

// sendWithRetries retries a request while no server answers, or while shouldRetry is true for the error response.
func (c *Client) sendWithRetries(ctx context.Context, method, path string, body, into any,
	shouldRetry func(s *StatusError, tries int) bool) error {
	forbidden, refused := 0, 0
	for end := time.Now().Add(c.RetryTimeout); ; {
		routeIndex := c.routeIndex.Load()
		err := c.sendOnce(ctx, routeIndex, method, path, body, into)
		var status *StatusError
		switch {
		case err == nil:
			return nil
		case errors.As(err, &status) && status.isRBACDenial() && forbidden < 20: // a starting server has not loaded RBAC yet
			forbidden++
			if forbidden%5 == 0 {
				_ = c.logIn(ctx) // if the login fails, the request fails too
			}
		case status != nil && !shouldRetry(status, refused):
			return err
		case status != nil && time.Now().After(end):
			return fmt.Errorf("the API has refused for %s: %w", c.RetryTimeout, err)
		case time.Now().After(end):
			return fmt.Errorf("no API server has answered for %s: %w", c.RetryTimeout, err)
		}
		if status != nil {
			refused++
		}
		c.routeIndex.CompareAndSwap(routeIndex, routeIndex+1)
		if err := Sleep(ctx, c.RetryInterval); err != nil {
			return err
		}
	}
}

func (s *StatusError) isRBACDenial() bool {
	return s.Code == http.StatusForbidden && strings.Contains(s.Message, `" cannot `)
}

func parseStatusError(response *http.Response, text []byte) *StatusError {
	status := &StatusError{Code: response.StatusCode, Message: "the API server answers " + response.Status}
	_ = json.Unmarshal(text, status) // a load balancer sends no JSON
	return status
}

// isTransient reports whether the error comes from an API server that is busy, starting or stopping. A webhook's
// denial may have the same status codes, and is not transient. An unreachable webhook is retried for a while, because
// it may be restarting. The API server itself writes both message prefixes. Source:
// pkg/admission/plugin/webhook/errors and pkg/util/webhook of k8s.io/apiserver 0.35.12.
func (s *StatusError) isTransient(tries int) bool {
	switch {
	case strings.HasPrefix(s.Message, `admission webhook "`):
		return false
	case strings.HasPrefix(s.Message, "Internal error occurred: failed calling webhook"):
		return tries < 60
	}
	return s.Code >= 500 || s.Code == http.StatusTooManyRequests
}

// isGatewayError reports whether the error comes from a load balancer whose API server is unavailable.
func (s *StatusError) isGatewayError() bool {
	return s.Code > http.StatusInternalServerError && s.Status == ""
}

// Sleep waits for the duration d. If the context is canceled, Sleep returns early with the cause.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return context.Cause(ctx)
}

// FieldManager is the name under which the API server records the fields that this client writes.
const FieldManager = "muster-gen"

func (a *ClientConfig) requestHeader() http.Header {
	header := http.Header{"User-Agent": {cmp.Or(a.UserAgent, FieldManager)}}
	if a.Token != "" {
		header.Set("Authorization", "Bearer "+a.Token)
	}
	return header
}

func (c *Client) sendOnce(ctx context.Context, routeIndex int64, method, path string, body, into any) (err error) {
	var text []byte
	if body != nil {
		if text, err = json.Marshal(body); err != nil {
			return err
		}
	}
	access := c.access.Load()
	way := access.routeAt(routeIndex)
	request, err := http.NewRequestWithContext(ctx, method, "https://"+way.server+path, bytes.NewReader(text))
	if err != nil {
		return err
	}
	request.Header = access.requestHeader()
	request.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", patchContentType(body))
	}
	client := http.Client{Timeout: 2 * time.Minute, Transport: access.newTransport(way)}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if text, err = io.ReadAll(response.Body); err != nil {
		return err
	}
	if response.StatusCode >= 300 {
		return parseStatusError(response, text)
	}
	switch into := into.(type) {
	case nil:
		return nil
	case *[]byte:
		*into = text
		return nil
	}
	return json.Unmarshal(text, into)
}

func (a *ClientConfig) newTransport(way route) http.RoundTripper {
	if a.InProcess != nil {
		return a.InProcess
	}
	return &http.Transport{TLSClientConfig: a.TLS, DisableKeepAlives: true,
		DialContext:         func(ctx context.Context, _, _ string) (net.Conn, error) { return way.dial(ctx) },
		TLSHandshakeTimeout: handshakeTimeout, ResponseHeaderTimeout: 20 * time.Second}
}
