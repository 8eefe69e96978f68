package download

import (
	"context"
	"crypto/tls"
	"crypto/x509"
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

// Client is an HTTP client that uses the proxy from the environment, and aborts downloads that stall.
type Client struct {
	// Timeout is how long a server may take to respond, and then to send each further MinBytesPerTimeout bytes.
	Timeout            time.Duration
	MinBytesPerTimeout int
	// Network is nil to connect directly, and to trust the CAs of the OS.
	Network *Network
}

// Network configures how a Client connects to servers.
type Network struct {
	Dial  func(ctx context.Context, network, address string) (net.Conn, error)
	Roots *x509.CertPool
}

// DefaultClient aborts downloads that are slower than 1,000 bytes per second, the same limit that machines use.
var DefaultClient = Client{Timeout: 30 * time.Second, MinBytesPerTimeout: 30_000}

// Request describes a file for Client.Open to download.
type Request struct {
	URL string
	// Offset is the first byte to request. The server may ignore it and send the whole file.
	Offset int64
	// HasDigest is true if the caller will verify the file's digest. Otherwise redirects from HTTPS to HTTP are
	// refused.
	HasDigest bool
	// Accept and Authorization are optional headers. Authorization does not follow a redirect to another server.
	Accept, Authorization string
}

// Body is the response body of a Request. The caller must close it.
type Body struct {
	// Offset is the position in the file at which the body starts. Size is the size of the whole file, or 0 if
	// unknown.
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
	// errNoAnswer means that the server is unreachable, or busy.
	errNoAnswer = errors.New("no answer")
)

// Open starts downloading the file at a URL. Its errors omit the URL, which may contain a password.
func (c Client) Open(outer context.Context, r Request) (*Body, error) {
	transport := &http.Transport{
		Proxy: http.ProxyFromEnvironment, DialContext: (&net.Dialer{Timeout: c.Timeout}).DialContext, TLSHandshakeTimeout: c.Timeout,
		// The digest covers the file's bytes as they are sent.
		ResponseHeaderTimeout: c.Timeout, DisableKeepAlives: true, DisableCompression: true,
	}
	if c.Network != nil {
		transport.DialContext = c.Network.Dial
		transport.TLSClientConfig = &tls.Config{RootCAs: c.Network.Roots}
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
		_ = response.Body.Close() // closing a response body cannot lose data
		cancel(nil)
	}
	kind, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	busy := NewBusyError(response.StatusCode, response.Header)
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
		r.Offset = 0
		return c.Open(outer, r)
	case busy != nil:
		err = busy
	case status == http.StatusUnauthorized:
		err = errUnauthorized
	case status == http.StatusNotFound || status == http.StatusGone:
		err = notFoundError(response.Status)
	case status == http.StatusForbidden:
		err = errForbidden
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

// ErrNotFound matches the error for a file that the server does not have (HTTP 404 or 410).
var ErrNotFound = errors.New("the server does not have the file")

// notFoundError is the HTTP status 404 or 410. It matches ErrNotFound.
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
	for name, value := range map[string]string{"Accept": r.Accept, "Authorization": r.Authorization} {
		if value != "" {
			request.Header.Set(name, value)
		}
	}
	response, err := client.Do(request)
	if outer := new(url.Error); errors.As(err, &outer) { // url.Error includes the URL, which may contain a password
		err = outer.Err
	}
	if err != nil && !errors.Is(err, errRedirect) {
		err = fmt.Errorf("%w: %w", errNoAnswer, err)
	}
	return response, err
}

func (r Request) checkRedirect(next *http.Request, before []*http.Request) error {
	// Go's client would forward the header to subdomains, to other ports, and over plain HTTP.
	if first := before[0].URL; next.URL.Scheme != first.Scheme || next.URL.Host != first.Host {
		next.Header.Del("Authorization")
	}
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

// interruptedError wraps an error that occurred after a download had started.
type interruptedError struct{ error }

// Close aborts the download and releases its connection.
func (b *Body) Close() error {
	b.release()
	return nil
}

// URLBaseName returns the last element of a URL's path.
func URLBaseName(address string) string {
	if u, err := url.Parse(address); err == nil {
		address = u.Path
	}
	return path.Base(address)
}
