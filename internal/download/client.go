package download

import (
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"
)

// Client asks web servers, through the proxy of the environment. It gives up on a server that stalls.
type Client struct {
	// Timeout is how long a server may take until it answers, and for each Least bytes of a file.
	Timeout            time.Duration
	MinBytesPerTimeout int
}

// DefaultClient gives up below 1,000 bytes a second, as machines do.
var DefaultClient = Client{Timeout: 30 * time.Second, MinBytesPerTimeout: 30_000}

// Request is what a Client asks for.
type Request struct {
	URL string
	// Offset is the first byte that is wanted. The server may send the whole file nevertheless.
	Offset int64
	// HasDigest is true if a digest will check the file. Otherwise a download that began with TLS has to stay on TLS.
	HasDigest bool
}

// Body is the answer to a Request. The caller closes it.
type Body struct {
	// Offset is the place of its first byte in the file. Size is that of the whole file, or 0 if the server does not say it.
	Offset, Size int64

	ctx             context.Context
	client          Client
	source          io.Reader
	stallTimer      *time.Timer
	release         func()
	bytesRead       int64
	bytesSinceReset int
}

var (
	errRedirect = errors.New("the server redirects")
	errStalled  = errors.New("the download stalled")
	// errNoAnswer is also for a server that is out of order.
	errNoAnswer = errors.New("no answer")
)

// Open returns the file at a URL. Its errors do not repeat the URL, which may have a password.
func (c Client) Open(outer context.Context, r Request) (*Body, error) {
	transport := &http.Transport{
		Proxy: http.ProxyFromEnvironment, DialContext: (&net.Dialer{Timeout: c.Timeout}).DialContext, TLSHandshakeTimeout: c.Timeout,
		ResponseHeaderTimeout: c.Timeout, DisableKeepAlives: true, DisableCompression: true, // a digest is that of the file as it is sent
	}
	ctx, cancel := context.WithCancelCause(outer)
	response, err := sendRequest(ctx, &http.Client{Transport: transport, CheckRedirect: r.checkRedirect}, r)
	if err != nil {
		cancel(nil)
		return nil, err
	}
	b := &Body{Size: max(response.ContentLength, 0), ctx: ctx, client: c, source: response.Body,
		stallTimer: time.AfterFunc(c.Timeout, func() { cancel(errStalled) })}
	b.release = func() {
		b.stallTimer.Stop()
		_ = response.Body.Close() // it was only read
		cancel(nil)
	}
	kind, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	var last int64
	switch status := response.StatusCode; {
	case r.Offset > 0 && status == http.StatusPartialContent:
		_, err := fmt.Sscanf(response.Header.Get("Content-Range"), "bytes %d-%d/%d", &b.Offset, &last, &b.Size)
		if err == nil && b.Offset == r.Offset {
			return b, nil
		}
		fallthrough
	case r.Offset > 0 && status == http.StatusRequestedRangeNotSatisfiable:
		b.release()
		return c.Open(outer, Request{URL: r.URL, HasDigest: r.HasDigest})
	case status >= http.StatusInternalServerError:
		err = serverUnavailableError(response.Status)
	case status == http.StatusNotFound || status == http.StatusGone:
		err = notFoundError(response.Status)
	case status != http.StatusOK:
		err = fmt.Errorf("the server answers %s", response.Status)
	case kind == "text/html" && !strings.HasPrefix(path.Ext(URLBaseName(r.URL)), ".htm"):
		err = errors.New("the server returns a web page: use the URL of the file itself")
	default:
		return b, nil
	}
	b.release()
	return nil, err
}

// serverUnavailableError is the status of a server, or of a proxy, that cannot answer now.
type serverUnavailableError string

func (s serverUnavailableError) Error() string      { return "the server answers " + string(s) }
func (serverUnavailableError) Is(target error) bool { return target == errNoAnswer }

// ErrNotFound is the cause if a server says that it does not have a file.
var ErrNotFound = errors.New("the server does not have the file")

// notFoundError is the status of such a server.
type notFoundError string

func (s notFoundError) Error() string      { return "the server answers " + string(s) }
func (notFoundError) Is(target error) bool { return target == ErrNotFound }

func sendRequest(ctx context.Context, client *http.Client, r Request) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, r.URL, nil)
	if err != nil {
		return nil, errors.New("this is not a URL")
	}
	if r.Offset > 0 {
		request.Header.Set("Range", fmt.Sprintf("bytes=%d-", r.Offset))
	}
	response, err := client.Do(request)
	if outer := new(url.Error); errors.As(err, &outer) { // it repeats the address
		err = outer.Err
	}
	if err != nil && !errors.Is(err, errRedirect) {
		err = fmt.Errorf("%w: %w", errNoAnswer, err)
	}
	return response, err
}

func (r Request) checkRedirect(next *http.Request, before []*http.Request) error {
	switch {
	case !r.HasDigest && before[0].URL.Scheme == "https" && next.URL.Scheme != "https":
		return fmt.Errorf("%w to http://%s, without TLS: get the digest from the upstream project", errRedirect, next.URL.Host)
	case len(before) >= 10:
		return fmt.Errorf("%w more than 10 times", errRedirect)
	}
	return nil
}

func (b *Body) Read(p []byte) (int, error) {
	n, err := b.source.Read(p)
	b.bytesRead += int64(n)
	if b.bytesSinceReset += n; n > 0 && b.bytesSinceReset >= b.client.MinBytesPerTimeout {
		b.bytesSinceReset = 0
		b.stallTimer.Reset(b.client.Timeout)
	}
	switch {
	case err == nil || err == io.EOF:
		return n, err
	case errors.Is(context.Cause(b.ctx), errStalled):
		return n, interruptedError{fmt.Errorf("%w after %d bytes, for %s", errStalled, b.Offset+b.bytesRead, b.client.Timeout)}
	}
	return n, interruptedError{fmt.Errorf("only %d bytes came: %w", b.Offset+b.bytesRead, err)}
}

// interruptedError is the error of a download that has begun.
type interruptedError struct{ error }

// Close ends the download.
func (b *Body) Close() error {
	b.release()
	return nil
}

// URLBaseName returns the last name in the path of a URL.
func URLBaseName(address string) string {
	if u, err := url.Parse(address); err == nil {
		address = u.Path
	}
	return path.Base(address)
}
