package online

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpproxy"

	"muster/internal/decode"
	"muster/internal/download"
)

// networkSettings describes how a machine connects to servers. The struct must stay comparable, because it is part of
// cache keys.
type networkSettings struct {
	// httpProxy, httpsProxy and noProxy correspond to the environment variables HTTP_PROXY, HTTPS_PROXY and NO_PROXY.
	httpProxy, httpsProxy, noProxy string
	// hosts has a line "NAME ADDRESS" for each name in system.hosts.
	hosts string
	// cas holds PEM certificates that are trusted in addition to this computer's CAs.
	cas string
	// insecure disables the verification of TLS certificates.
	insecure bool
	// isGenRequest is true for downloads that gen itself performs, as opposed to a machine.
	isGenRequest bool
}

// trustedCADirs are the directories from which Linux distributions load additional CA certificates.
var trustedCADirs = []string{"/usr/local/share/ca-certificates/", "/etc/pki/ca-trust/source/anchors/", "/etc/ssl/certs/"}

func (m *machineCheck) buildNetworkSettings() networkSettings {
	system := m.Target.System
	r := networkSettings{httpProxy: system.Proxy.HTTP.V, httpsProxy: system.Proxy.HTTPS.V,
		noProxy: strings.Join(decode.Strings(system.Proxy.No), ",")}
	for _, host := range system.Hosts.Items {
		for _, name := range decode.Strings(host.Names) {
			r.hosts += strings.ToLower(name) + " " + host.Address.V.Parsed.String() + "\n"
		}
	}
	for _, f := range m.filesWithPrefix(trustedCADirs...) {
		r.cas += string(f.Contents) + "\n"
	}
	return r
}

// applyHostOverride returns the IP address that system.hosts assigns to a host, or the host itself if it has no entry.
func (r networkSettings) applyHostOverride(host string) string {
	for line := range strings.Lines(r.hosts) {
		if address, found := strings.CutPrefix(line, strings.ToLower(host)+" "); found {
			return strings.TrimSpace(address)
		}
	}
	return host
}

// httpRequest describes a GET or HEAD request.
type httpRequest struct {
	route networkSettings
	// url may include credentials. Neither these nor authorization are forwarded if a redirect leads to another
	// server.
	url, authorization string
	accept             string
	// limit is the maximum body size in bytes. For a larger file, only the response headers are read.
	limit int64
	// prefixOnly requests the first limit bytes, and reads them even if the file is larger.
	prefixOnly bool
	// method is empty for GET.
	method string
}

// httpResponse is a server's response, with any status code.
type httpResponse struct {
	status int
	header http.Header
	body   []byte
	// complete is true if body holds the entire file.
	complete bool
	// host and url identify the server that responded, after redirects. redirectedAway is true if a redirect led to
	// another server.
	host, url      string
	redirectedAway bool
	// authenticated is true if credentials or a token were sent to the responding host.
	authenticated bool
	// request is the request that got this response.
	request httpRequest
}

// noAnswerError means that a server gave no usable response, so it is unknown whether it has the requested file.
type noAnswerError struct {
	host, reason, advice string
	// isClusterHost is true if the host is the machine itself or another machine of the cluster.
	isClusterHost bool
	// transient is true if a retry may succeed.
	transient bool
	// cause may be nil.
	cause error
}

func (s *noAnswerError) Unwrap() error { return s.cause }

func (s *noAnswerError) Error() string { return "no answer from " + s.host + " (" + s.reason + ")" }

// sendCached sends a request and caches the result for the rest of the check. It retries once after a transient
// failure. All returned errors are of type *noAnswerError.
func (r *checkRun) sendCached(ctx context.Context, q httpRequest) (httpResponse, error) {
	return memoize(r, q, func() (httpResponse, error) {
		r.updateProgress(1, 0)
		defer r.updateProgress(0, 1)
		a, noAnswer := r.sendQueued(ctx, q)
		if noAnswer != nil && noAnswer.transient && r.RetryInterval > 0 {
			select {
			case <-time.After(r.RetryInterval):
				a, noAnswer = r.sendQueued(ctx, q)
			case <-ctx.Done():
			}
		}
		if noAnswer != nil {
			return httpResponse{}, noAnswer
		}
		return a, nil
	})
}

// hostQueue limits the concurrent requests to one host. If the host times out without responding, the queued requests
// fail immediately.
type hostQueue struct {
	slots    chan struct{}
	ctx      context.Context
	markDown context.CancelCauseFunc
}

type hostQueueKey struct {
	route networkSettings
	host  string
}

func (r *checkRun) sendQueued(ctx context.Context, q httpRequest) (httpResponse, *noAnswerError) {
	if r.answerForMirror != nil && !q.route.isGenRequest {
		return r.answerForMirror(ctx, q)
	}
	u, err := url.Parse(q.url)
	if err != nil || u.Host == "" {
		return httpResponse{}, &noAnswerError{host: "a server", reason: "its URL cannot be read"}
	}
	s, _ := memoize(r, hostQueueKey{q.route, u.Scheme + "://" + u.Host}, func() (*hostQueue, error) {
		s := &hostQueue{slots: make(chan struct{}, maxRequestsPerHost)}
		s.ctx, s.markDown = context.WithCancelCause(ctx)
		return s, nil
	})
	select {
	case s.slots <- struct{}{}:
		defer func() { <-s.slots }()
	case <-s.ctx.Done():
	}
	if s.ctx.Err() != nil {
		return httpResponse{}, r.newNoAnswerError(u.Host, context.Cause(s.ctx))
	}
	a, err := r.send(ctx, q, u)
	busy := download.NewBusyError(a.status, a.header)
	switch {
	case err != nil:
		if errors.Is(err, errStalled) && a.status == 0 && !a.redirectedAway {
			s.markDown(err)
		}
		return httpResponse{}, r.newNoAnswerError(a.host, err)
	case a.status == http.StatusProxyAuthRequired:
		return httpResponse{}, &noAnswerError{host: a.host, reason: "the proxy wants another login"}
	case busy != nil:
		return httpResponse{}, &noAnswerError{host: a.host, reason: "it says " + a.statusText(), transient: true, cause: busy}
	}
	return a, nil
}

var (
	errStalled          = errors.New("stalled")
	errClusterHost      = errors.New("inside the cluster")
	errTooManyRedirects = errors.New("it redirects more than 10 times")
)

// send performs a request, follows redirects, and reads the response. The host field of the result is set even on
// error.
func (r *checkRun) send(ctx context.Context, q httpRequest, u *url.URL) (a httpResponse, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stalled := time.AfterFunc(r.IdleTimeout, func() { cancel(errStalled) })
	defer stalled.Stop()

	header := http.Header{"User-Agent": {"muster"}}
	if u.User != nil {
		password, _ := u.User.Password()
		q.authorization = basicAuthHeader(u.User.Username(), password)
		u.User = nil
	}
	if q.authorization != "" {
		header.Set("Authorization", q.authorization)
	}
	if q.accept != "" {
		header.Set("Accept", q.accept)
	}
	if q.prefixOnly {
		header.Set("Range", fmt.Sprintf("bytes=0-%d", q.limit-1))
	}
	a.host = u.Host
	a.request = q
	client := http.Client{Transport: r.newTransport(q.route), CheckRedirect: func(next *http.Request, before []*http.Request) error {
		stalled.Reset(r.IdleTimeout)
		a.host = next.URL.Host
		next.Header.Del("Referer") // the Referer would leak the query of the previous URL
		// Go's client would forward the credentials to subdomains, to other ports, and over plain HTTP.
		a.redirectedAway = a.redirectedAway || next.URL.Scheme != u.Scheme || next.URL.Host != u.Host
		if a.redirectedAway {
			next.Header.Del("Authorization")
		}
		if r.isPinning && before[len(before)-1].URL.Scheme == "https" && next.URL.Scheme != "https" {
			return errors.New("it redirects from https to http")
		}
		if len(before) >= 10 {
			return errTooManyRedirects
		}
		return nil
	}}
	response, err := client.Do((&http.Request{Method: cmp.Or(q.method, http.MethodGet), URL: u, Header: header}).WithContext(ctx))
	if err != nil {
		return a, cmp.Or(context.Cause(ctx), err)
	}
	defer func() { _ = response.Body.Close() }() // closing a reader cannot lose data
	a.status = response.StatusCode
	a.header = response.Header
	a.url = response.Request.URL.String()
	a.authenticated = q.authorization != "" && !a.redirectedAway
	err = a.readBody(response, q, func() { stalled.Reset(r.IdleTimeout) })
	if err != nil {
		return a, cmp.Or(context.Cause(ctx), err)
	}
	return a, nil
}

// maxErrorBodySize is the number of bytes read from an error response, which is enough for the server's explanation.
const maxErrorBodySize = 4096

// readBody reads the response body up to the request's limit, and calls alive after each chunk.
func (a *httpResponse) readBody(response *http.Response, q httpRequest, alive func()) error {
	size := response.ContentLength
	limit := q.limit
	switch {
	case a.status == http.StatusPartialContent:
		_, total, _ := strings.Cut(a.header.Get("Content-Range"), "/")
		size, _ = strconv.ParseInt(total, 10, 64) // 0 if the server does not know the total size
		a.status = http.StatusOK
	case a.status == http.StatusRequestedRangeNotSatisfiable: // the file is empty
		a.status = http.StatusOK
		a.complete = true
		return nil
	case a.status != http.StatusOK:
		limit = maxErrorBodySize
	case size > limit && !q.prefixOnly:
		return nil
	}
	var body bytes.Buffer
	for from := io.LimitReader(response.Body, limit+1); ; alive() {
		_, err := io.CopyN(&body, from, 16<<10)
		if err == io.EOF {
			break
		}
		if err != nil {
			return err
		}
	}
	a.body = body.Bytes()
	came := int64(len(a.body))
	a.complete = came <= limit && (size == came || size < 0)
	return nil
}

func (r *checkRun) newTransport(by networkSettings) *http.Transport {
	dial := r.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	return &http.Transport{
		DisableKeepAlives: true, DisableCompression: true, // digests apply to the file exactly as it is served
		TLSClientConfig: &tls.Config{RootCAs: r.rootCAs(by), InsecureSkipVerify: by.insecure},
		Proxy:           func(request *http.Request) (*url.URL, error) { return r.proxyFor(by, request) },
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			host, port, err := net.SplitHostPort(address)
			if err != nil {
				return nil, err
			}
			return dial(ctx, network, net.JoinHostPort(by.applyHostOverride(host), port))
		},
	}
}

func (r *checkRun) rootCAs(by networkSettings) *x509.CertPool {
	if by.cas == "" {
		return r.Roots
	}
	roots := r.Roots
	if roots == nil {
		roots, _ = x509.SystemCertPool() // without the CAs of the OS, the spec's CAs are still used
	}
	roots = cmp.Or(roots, x509.NewCertPool()).Clone()
	roots.AppendCertsFromPEM([]byte(by.cas))
	return roots
}

// proxyFor returns the proxy for a request or redirect. It returns errClusterHost for hosts such as localhost, which
// would resolve to something different on a machine.
func (r *checkRun) proxyFor(by networkSettings, request *http.Request) (*url.URL, error) {
	host := request.URL.Hostname()
	switch {
	case !by.isGenRequest && r.isLocalOrClusterHost(by.applyHostOverride(host)):
		return nil, errClusterHost
	case by.applyHostOverride(host) != host:
		return nil, nil
	case by.httpProxy == "" && by.httpsProxy == "" && r.Proxy != nil:
		return r.Proxy(request)
	}
	config := httpproxy.Config{HTTPProxy: by.httpProxy, HTTPSProxy: by.httpsProxy, NoProxy: by.noProxy}
	proxy, err := config.ProxyFunc()(request.URL)
	if proxy != nil && r.isLocalOrClusterHost(by.applyHostOverride(proxy.Hostname())) {
		return nil, errClusterHost
	}
	return proxy, err
}

func (r *checkRun) isLocalOrClusterHost(host string) bool {
	address, _ := netip.ParseAddr(host) // a host name yields the zero Addr, which fails the IP address tests below
	return r.clusterHosts[strings.ToLower(host)] || address.IsLoopback() || address.IsUnspecified() || address.IsLinkLocalUnicast()
}

// newNoAnswerError converts a transport error into a noAnswerError. The message omits the URL, which may contain a
// secret.
func (r *checkRun) newNoAnswerError(host string, err error) *noAnswerError {
	if outer := new(url.Error); errors.As(err, &outer) {
		err = outer.Err
	}
	noAnswer := &noAnswerError{host: host, reason: err.Error(), cause: err}
	var name *net.DNSError
	var certificate *tls.CertificateVerificationError
	var connection *net.OpError
	switch {
	case errors.Is(err, errClusterHost):
		noAnswer.isClusterHost = true
	case errors.Is(err, errStalled):
		noAnswer.reason = "nothing came for " + r.IdleTimeout.String()
	case errors.Is(err, context.DeadlineExceeded):
		noAnswer.reason = "the check has used its " + r.TotalTimeout.String()
	case errors.As(err, &name):
		noAnswer.reason = "this computer finds no IP address of " + name.Name
	case errors.As(err, &certificate):
		noAnswer.reason = certificate.Err.Error()
		noAnswer.advice = "if it has a private CA, list that under trustedCAs"
	case strings.Contains(noAnswer.reason, "Location header"):
		noAnswer.reason = "it redirects to an invalid URL"
	case errors.As(err, &connection) && connection.Op == "proxyconnect":
		noAnswer.reason = "the proxy: " + connection.Err.Error()
	case errors.As(err, &connection):
		noAnswer.reason = connection.Err.Error()
		noAnswer.transient = connection.Op != "dial"
	default:
		noAnswer.transient = errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
	}
	return noAnswer
}

func basicAuthHeader(user, password string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
}

func (a httpResponse) statusText() string {
	return strings.TrimSpace(fmt.Sprint(a.status, " ", http.StatusText(a.status)))
}

// errNotFound means that a server does not have the requested file or image.
var errNotFound = errors.New("does not have it")

// statusError returns the error for the response's HTTP status, or nil for 200 OK.
func (a httpResponse) statusError() error {
	// pkgs.k8s.io redirects to an S3 bucket that cannot be listed, for which S3 returns 403 AccessDenied instead of
	// 404.
	hidden := a.status == http.StatusForbidden && a.redirectedAway && bytes.Contains(a.body, []byte("<Code>AccessDenied</Code>"))
	switch {
	case a.status == http.StatusOK:
		return nil
	case a.status == http.StatusNotFound, a.status == http.StatusGone, hidden:
		return fmt.Errorf("%s %w (%s)", a.host, errNotFound, a.statusText())
	case a.status == http.StatusUnauthorized && a.authenticated:
		return fmt.Errorf("%s refuses the login", a.host)
	}
	return inconclusiveErrorf("%s answers %s to this computer", a.host, a.statusText())
}

// captivePortalError returns an error if the response is an HTML page. Captive portals and corporate proxies return
// such a page for any URL.
func (a httpResponse) captivePortalError() error {
	kind, _, _ := mime.ParseMediaType(a.header.Get("Content-Type"))
	if kind == "text/html" && strings.HasPrefix(http.DetectContentType(a.body), kind) {
		return &noAnswerError{host: a.host, reason: "it sends a web page in place of the file"}
	}
	return nil
}

// fetchFile downloads a complete file, and fails if it is larger than limit bytes.
func (r *checkRun) fetchFile(ctx context.Context, by networkSettings, address string, limit int64) ([]byte, error) {
	return r.fetchFullBody(ctx, httpRequest{route: by, url: address, limit: limit})
}

// fetchFullBody sends a request and returns the complete response body. It fails if the body is larger than q.limit.
func (r *checkRun) fetchFullBody(ctx context.Context, q httpRequest) ([]byte, error) {
	a, err := r.sendCached(ctx, q)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(a.statusError(), a.captivePortalError()); err != nil {
		return nil, err
	}
	if !a.complete {
		return nil, inconclusiveError{errTooLarge}
	}
	return a.body, nil
}

var errTooLarge = errors.New("it is too large to be read")

// fetchPrefix returns a response with at most the first size bytes of a file.
func (r *checkRun) fetchPrefix(ctx context.Context, by networkSettings, address string, size int64) (httpResponse, error) {
	a, err := r.sendCached(ctx, httpRequest{route: by, url: address, limit: size, prefixOnly: true})
	if err != nil {
		return a, err
	}
	return a, a.statusError()
}

// checkURLExists returns an error if a URL cannot be downloaded. It requests the first bytes with GET, because HEAD
// does not work with signed URLs.
func (r *checkRun) checkURLExists(ctx context.Context, by networkSettings, address string) error {
	a, err := r.fetchPrefix(ctx, by, address, 512)
	if err != nil {
		return err
	}
	return a.captivePortalError()
}

// joinURL appends a relative path to the URL of a directory.
func joinURL(dirURL, path string) string {
	return strings.TrimRight(dirURL, "/") + "/" + strings.TrimLeft(strings.TrimPrefix(path, "./"), "/")
}

// escapePackagePath URL-encodes a file path as apt and dnf do. They also encode "+", which S3 would interpret as a
// space.
func escapePackagePath(path string) string {
	return strings.ReplaceAll((&url.URL{Path: path}).EscapedPath(), "+", "%2B")
}
