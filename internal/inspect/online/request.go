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
)

// networkSettings is how a machine reaches servers. It has only texts, so that it can be compared.
type networkSettings struct {
	// httpProxy, httpsProxy and noProxy are as the variables of these names.
	httpProxy, httpsProxy, noProxy string
	// hosts has a line "NAME ADDRESS" for each name in system.hosts.
	hosts string
	// cas are certificates as PEM, in addition to this computer's.
	cas string
	// insecure skips the verification of certificates.
	insecure bool
	// isGenRequest is true for what gen itself fetches, and no machine.
	isGenRequest bool
}

// trustedCADirs are where systems take additional CAs from.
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

// applyHostOverride returns the IP address that system.hosts gives a host, or else the host.
func (r networkSettings) applyHostOverride(host string) string {
	for line := range strings.Lines(r.hosts) {
		if address, found := strings.CutPrefix(line, strings.ToLower(host)+" "); found {
			return strings.TrimSpace(address)
		}
	}
	return host
}

// httpRequest is a GET, or a HEAD.
type httpRequest struct {
	route networkSettings
	// url may have a login, which only its own server gets. So does authorization.
	url, authorization string
	accept             string
	// limit is the size of the largest file that is read. Of a larger one only the headers count.
	limit int64
	// prefixOnly asks for the first limit bytes, and reads them even if the file is larger.
	prefixOnly bool
	// method is empty for GET.
	method string
}

// httpResponse is what a server has said, with any status.
type httpResponse struct {
	status int
	header http.Header
	body   []byte
	// complete is true if body is the whole file.
	complete bool
	// host has answered, at url. It is elsewhere if a redirect has left the server that was asked.
	host, url      string
	redirectedAway bool
	// authenticated is true if the host has got a login or token.
	authenticated bool
}

// noAnswerError is the error of a server that says nothing about what it was asked for.
type noAnswerError struct {
	host, reason, advice string
	// isClusterHost is true if the host is the machine itself, or another one of the cluster.
	isClusterHost bool
	// transient is true if a second try may succeed.
	transient bool
}

func (s *noAnswerError) Error() string { return "no answer from " + s.host + " (" + s.reason + ")" }

// sendCached sends a request once in a run. Its errors are a *silence.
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

// hostQueue is the queue of one host. When the host has not taken a connection, the requests in the queue do not
// wait for it again.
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
	switch {
	case err != nil:
		if errors.Is(err, errStalled) && a.status == 0 && !a.redirectedAway {
			s.markDown(err)
		}
		return httpResponse{}, r.newNoAnswerError(a.host, err)
	case a.status == http.StatusProxyAuthRequired:
		return httpResponse{}, &noAnswerError{host: a.host, reason: "the proxy wants another login"}
	case a.status == http.StatusTooManyRequests, a.status == http.StatusRequestTimeout, a.status >= http.StatusInternalServerError:
		return httpResponse{}, &noAnswerError{host: a.host, reason: "it says " + a.statusText(), transient: true}
	}
	return a, nil
}

var (
	errStalled          = errors.New("stalled")
	errClusterHost      = errors.New("inside the cluster")
	errTooManyRedirects = errors.New("it redirects more than 10 times")
)

// send follows redirects, and reads the answer. The answer has its host even after an error.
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
	client := http.Client{Transport: r.newTransport(q.route), CheckRedirect: func(next *http.Request, before []*http.Request) error {
		stalled.Reset(r.IdleTimeout)
		a.host = next.URL.Host
		next.Header.Del("Referer") // it would have the query
		// Go would send the login to subdomains, to other ports, and without TLS.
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
	defer func() { _ = response.Body.Close() }() // it was only read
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

// maxErrorBodySize is enough for the reason that a server gives for a refusal.
const maxErrorBodySize = 4096

// readBody takes as much of the body as the request allows, and calls alive whenever a piece has come.
func (a *httpResponse) readBody(response *http.Response, q httpRequest, alive func()) error {
	size := response.ContentLength
	limit := q.limit
	switch {
	case a.status == http.StatusPartialContent:
		_, total, _ := strings.Cut(a.header.Get("Content-Range"), "/")
		size, _ = strconv.ParseInt(total, 10, 64) // 0 if the server does not know it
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
		DisableKeepAlives: true, DisableCompression: true, // a digest is that of the file as it is sent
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
		roots, _ = x509.SystemCertPool() // a computer without CAs still has the spec's
	}
	roots = cmp.Or(roots, x509.NewCertPool()).Clone()
	roots.AppendCertsFromPEM([]byte(by.cas))
	return roots
}

// proxyFor is called for each request and redirect. It also refuses hosts that mean something else on a machine.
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
	address, _ := netip.ParseAddr(host) // a name is none of these
	return r.clusterHosts[strings.ToLower(host)] || address.IsLoopback() || address.IsUnspecified() || address.IsLinkLocalUnicast()
}

// newNoAnswerError words an error without the URL, which may have a secret.
func (r *checkRun) newNoAnswerError(host string, err error) *noAnswerError {
	if outer := new(url.Error); errors.As(err, &outer) {
		err = outer.Err
	}
	noAnswer := &noAnswerError{host: host, reason: err.Error()}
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

// errNotFound is for a file or image that a server does not have.
var errNotFound = errors.New("does not have it")

// statusError says why an answer is not the file.
func (a httpResponse) statusError() error {
	// pkgs.k8s.io redirects to a bucket that cannot be listed, and S3 answers so for a missing file.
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

// captivePortalError returns an error if the answer is a web page. A hotel's network or a company's proxy sends one for any URL.
func (a httpResponse) captivePortalError() error {
	kind, _, _ := mime.ParseMediaType(a.header.Get("Content-Type"))
	if kind == "text/html" && strings.HasPrefix(http.DetectContentType(a.body), kind) {
		return &noAnswerError{host: a.host, reason: "it sends a web page in place of the file"}
	}
	return nil
}

// fetchFile returns a file that has no more than limit bytes.
func (r *checkRun) fetchFile(ctx context.Context, by networkSettings, address string, limit int64) ([]byte, error) {
	return r.fetchFullBody(ctx, httpRequest{route: by, url: address, limit: limit})
}

// fetchFullBody is get for any request.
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

// fetchPrefix returns an answer with up to size bytes of a file.
func (r *checkRun) fetchPrefix(ctx context.Context, by networkSettings, address string, size int64) (httpResponse, error) {
	a, err := r.sendCached(ctx, httpRequest{route: by, url: address, limit: size, prefixOnly: true})
	if err != nil {
		return a, err
	}
	return a, a.statusError()
}

// checkURLExists asks for the beginning of a file. Unlike HEAD, that works with signed URLs too.
func (r *checkRun) checkURLExists(ctx context.Context, by networkSettings, address string) error {
	a, err := r.fetchPrefix(ctx, by, address, 512)
	if err != nil {
		return err
	}
	return a.captivePortalError()
}

// joinURL joins a folder's URL and a path.
func joinURL(dirURL, path string) string {
	return strings.TrimRight(dirURL, "/") + "/" + strings.TrimLeft(strings.TrimPrefix(path, "./"), "/")
}

// escapePackagePath returns the path of a file as apt and dnf send it. They also encode +, which S3 would take for a space.
func escapePackagePath(path string) string {
	return strings.ReplaceAll((&url.URL{Path: path}).EscapedPath(), "+", "%2B")
}
