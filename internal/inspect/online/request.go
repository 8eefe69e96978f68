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

// route is how a machine reaches servers. It has only texts, so that it can be compared.
type route struct {
	// httpProxy, httpsProxy and noProxy are as the variables of these names.
	httpProxy, httpsProxy, noProxy string
	// hosts has a line "NAME ADDRESS" for each name in system.hosts.
	hosts string
	// cas are certificates as PEM, in addition to this computer's.
	cas string
	// insecure skips the verification of certificates.
	insecure bool
	// ofGen is true for what gen itself fetches, and no machine.
	ofGen bool
}

// trustFolders are where systems take additional CAs from.
var trustFolders = []string{"/usr/local/share/ca-certificates/", "/etc/pki/ca-trust/source/anchors/", "/etc/ssl/certs/"}

func (m *machine) ownRoute() route {
	system := m.Target.System
	r := route{httpProxy: system.Proxy.HTTP.V, httpsProxy: system.Proxy.HTTPS.V,
		noProxy: strings.Join(decode.Strings(system.Proxy.No), ",")}
	for _, host := range system.Hosts.Items {
		for _, name := range decode.Strings(host.Names) {
			r.hosts += strings.ToLower(name) + " " + host.Address.V.Parsed.String() + "\n"
		}
	}
	for _, f := range m.filesIn(trustFolders...) {
		r.cas += string(f.Contents) + "\n"
	}
	return r
}

// lookUp returns the IP address that system.hosts gives a host, or else the host.
func (r route) lookUp(host string) string {
	for line := range strings.Lines(r.hosts) {
		if address, found := strings.CutPrefix(line, strings.ToLower(host)+" "); found {
			return strings.TrimSpace(address)
		}
	}
	return host
}

// request is a GET, or a HEAD.
type request struct {
	route route
	// url may have a login, which only its own server gets. So does authorization.
	url, authorization string
	accept             string
	// limit is the size of the largest file that is read. Of a larger one only the headers count.
	limit int64
	// part asks for the first limit bytes, and reads them even if the file is larger.
	part bool
	// method is empty for GET.
	method string
}

// answer is what a server has said, with any status.
type answer struct {
	status int
	header http.Header
	body   []byte
	// whole is true if body is the whole file.
	whole bool
	// host has answered, at url. It is elsewhere if a redirect has left the server that was asked.
	host, url string
	elsewhere bool
	// withLogin is true if the host has got a login or token.
	withLogin bool
}

// silence is the error of a server that says nothing about what it was asked for.
type silence struct {
	host, why, instead string
	// inside is true if the host is the machine itself, or another one of the cluster.
	inside bool
	// passing is true if a second try may succeed.
	passing bool
}

func (s *silence) Error() string { return "no answer from " + s.host + " (" + s.why + ")" }

// ask sends a request once in a run. Its errors are a *silence.
func (r *run) ask(ctx context.Context, q request) (answer, error) {
	return once(r, q, func() (answer, error) {
		r.count(1, 0)
		defer r.count(0, 1)
		a, none := r.try(ctx, q)
		if none != nil && none.passing && r.Again > 0 {
			select {
			case <-time.After(r.Again):
				a, none = r.try(ctx, q)
			case <-ctx.Done():
			}
		}
		if none != nil {
			return answer{}, none
		}
		return a, nil
	})
}

// server is the queue of one host. When the host has not taken a connection, the requests in the queue do not
// wait for it again.
type server struct {
	slots chan struct{}
	ctx   context.Context
	down  context.CancelCauseFunc
}

type serverKey struct {
	route route
	host  string
}

func (r *run) try(ctx context.Context, q request) (answer, *silence) {
	u, err := url.Parse(q.url)
	if err != nil || u.Host == "" {
		return answer{}, &silence{host: "a server", why: "its URL cannot be read"}
	}
	s, _ := once(r, serverKey{q.route, u.Scheme + "://" + u.Host}, func() (*server, error) {
		s := &server{slots: make(chan struct{}, atOnce)}
		s.ctx, s.down = context.WithCancelCause(ctx)
		return s, nil
	})
	select {
	case s.slots <- struct{}{}:
		defer func() { <-s.slots }()
	case <-s.ctx.Done():
	}
	if s.ctx.Err() != nil {
		return answer{}, r.silenceOf(u.Host, context.Cause(s.ctx))
	}
	a, err := r.send(ctx, q, u)
	switch {
	case err != nil:
		if errors.Is(err, errStalled) && a.status == 0 && !a.elsewhere {
			s.down(err)
		}
		return answer{}, r.silenceOf(a.host, err)
	case a.status == http.StatusProxyAuthRequired:
		return answer{}, &silence{host: a.host, why: "the proxy wants another login"}
	case a.status == http.StatusTooManyRequests, a.status == http.StatusRequestTimeout, a.status >= http.StatusInternalServerError:
		return answer{}, &silence{host: a.host, why: "it says " + a.statusText(), passing: true}
	}
	return a, nil
}

var (
	errStalled   = errors.New("stalled")
	errInside    = errors.New("inside the cluster")
	errRedirects = errors.New("it redirects more than 10 times")
)

// send follows redirects, and reads the answer. The answer has its host even after an error.
func (r *run) send(ctx context.Context, q request, u *url.URL) (a answer, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stalled := time.AfterFunc(r.Answer, func() { cancel(errStalled) })
	defer stalled.Stop()

	header := http.Header{"User-Agent": {"muster"}}
	if u.User != nil {
		password, _ := u.User.Password()
		q.authorization = basic(u.User.Username(), password)
		u.User = nil
	}
	if q.authorization != "" {
		header.Set("Authorization", q.authorization)
	}
	if q.accept != "" {
		header.Set("Accept", q.accept)
	}
	if q.part {
		header.Set("Range", fmt.Sprintf("bytes=0-%d", q.limit-1))
	}
	a.host = u.Host
	client := http.Client{Transport: r.transport(q.route), CheckRedirect: func(next *http.Request, before []*http.Request) error {
		stalled.Reset(r.Answer)
		a.host = next.URL.Host
		next.Header.Del("Referer") // it would have the query
		// Go would send the login to subdomains, to other ports, and without TLS.
		a.elsewhere = a.elsewhere || next.URL.Scheme != u.Scheme || next.URL.Host != u.Host
		if a.elsewhere {
			next.Header.Del("Authorization")
		}
		if r.pins && before[len(before)-1].URL.Scheme == "https" && next.URL.Scheme != "https" {
			return errors.New("it redirects from https to http")
		}
		if len(before) >= 10 {
			return errRedirects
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
	a.withLogin = q.authorization != "" && !a.elsewhere
	err = a.read(response, q, func() { stalled.Reset(r.Answer) })
	if err != nil {
		return a, cmp.Or(context.Cause(ctx), err)
	}
	return a, nil
}

// errorSize is enough for the reason that a server gives for a refusal.
const errorSize = 4096

// read takes as much of the body as the request allows, and calls alive whenever a piece has come.
func (a *answer) read(response *http.Response, q request, alive func()) error {
	size := response.ContentLength
	limit := q.limit
	switch {
	case a.status == http.StatusPartialContent:
		_, total, _ := strings.Cut(a.header.Get("Content-Range"), "/")
		size, _ = strconv.ParseInt(total, 10, 64) // 0 if the server does not know it
		a.status = http.StatusOK
	case a.status == http.StatusRequestedRangeNotSatisfiable: // the file is empty
		a.status = http.StatusOK
		a.whole = true
		return nil
	case a.status != http.StatusOK:
		limit = errorSize
	case size > limit && !q.part:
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
	a.whole = came <= limit && (size == came || size < 0)
	return nil
}

func (r *run) transport(by route) *http.Transport {
	dial := r.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	return &http.Transport{
		DisableKeepAlives: true, DisableCompression: true, // a digest is that of the file as it is sent
		TLSClientConfig: &tls.Config{RootCAs: r.roots(by), InsecureSkipVerify: by.insecure},
		Proxy:           func(request *http.Request) (*url.URL, error) { return r.proxyFor(by, request) },
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			host, port, err := net.SplitHostPort(address)
			if err != nil {
				return nil, err
			}
			return dial(ctx, network, net.JoinHostPort(by.lookUp(host), port))
		},
	}
}

func (r *run) roots(by route) *x509.CertPool {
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
func (r *run) proxyFor(by route, request *http.Request) (*url.URL, error) {
	host := request.URL.Hostname()
	switch {
	case !by.ofGen && r.isInside(by.lookUp(host)):
		return nil, errInside
	case by.lookUp(host) != host:
		return nil, nil
	case by.httpProxy == "" && by.httpsProxy == "" && r.Proxy != nil:
		return r.Proxy(request)
	}
	config := httpproxy.Config{HTTPProxy: by.httpProxy, HTTPSProxy: by.httpsProxy, NoProxy: by.noProxy}
	proxy, err := config.ProxyFunc()(request.URL)
	if proxy != nil && r.isInside(by.lookUp(proxy.Hostname())) {
		return nil, errInside
	}
	return proxy, err
}

func (r *run) isInside(host string) bool {
	address, _ := netip.ParseAddr(host) // a name is none of these
	return r.inside[strings.ToLower(host)] || address.IsLoopback() || address.IsUnspecified() || address.IsLinkLocalUnicast()
}

// silenceOf words an error without the URL, which may have a secret.
func (r *run) silenceOf(host string, err error) *silence {
	if outer := new(url.Error); errors.As(err, &outer) {
		err = outer.Err
	}
	none := &silence{host: host, why: err.Error()}
	var name *net.DNSError
	var certificate *tls.CertificateVerificationError
	var connection *net.OpError
	switch {
	case errors.Is(err, errInside):
		none.inside = true
	case errors.Is(err, errStalled):
		none.why = "nothing came for " + r.Answer.String()
	case errors.Is(err, context.DeadlineExceeded):
		none.why = "the check has used its " + r.Whole.String()
	case errors.As(err, &name):
		none.why = "this computer finds no IP address of " + name.Name
	case errors.As(err, &certificate):
		none.why = certificate.Err.Error()
		none.instead = "if it has a private CA, list that under trustedCAs"
	case strings.Contains(none.why, "Location header"):
		none.why = "it redirects to an invalid URL"
	case errors.As(err, &connection) && connection.Op == "proxyconnect":
		none.why = "the proxy: " + connection.Err.Error()
	case errors.As(err, &connection):
		none.why = connection.Err.Error()
		none.passing = connection.Op != "dial"
	default:
		none.passing = errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
	}
	return none
}

func basic(user, password string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
}

func (a answer) statusText() string {
	return strings.TrimSpace(fmt.Sprint(a.status, " ", http.StatusText(a.status)))
}

// errMissing is for a file or image that a server does not have.
var errMissing = errors.New("does not have it")

// err says why an answer is not the file.
func (a answer) err() error {
	// pkgs.k8s.io redirects to a bucket that cannot be listed, and S3 answers so for a missing file.
	hidden := a.status == http.StatusForbidden && a.elsewhere && bytes.Contains(a.body, []byte("<Code>AccessDenied</Code>"))
	switch {
	case a.status == http.StatusOK:
		return nil
	case a.status == http.StatusNotFound, a.status == http.StatusGone, hidden:
		return fmt.Errorf("%s %w (%s)", a.host, errMissing, a.statusText())
	case a.status == http.StatusUnauthorized && a.withLogin:
		return fmt.Errorf("%s refuses the login", a.host)
	}
	return doubtf("%s answers %s to this computer", a.host, a.statusText())
}

// portal returns an error if the answer is a web page. A hotel's network or a company's proxy sends one for any URL.
func (a answer) portal() error {
	kind, _, _ := mime.ParseMediaType(a.header.Get("Content-Type"))
	if kind == "text/html" && strings.HasPrefix(http.DetectContentType(a.body), kind) {
		return &silence{host: a.host, why: "it sends a web page in place of the file"}
	}
	return nil
}

// get returns a file that has no more than limit bytes.
func (r *run) get(ctx context.Context, by route, address string, limit int64) ([]byte, error) {
	return r.whole(ctx, request{route: by, url: address, limit: limit})
}

// whole is get for any request.
func (r *run) whole(ctx context.Context, q request) ([]byte, error) {
	a, err := r.ask(ctx, q)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(a.err(), a.portal()); err != nil {
		return nil, err
	}
	if !a.whole {
		return nil, doubt{errTooLarge}
	}
	return a.body, nil
}

var errTooLarge = errors.New("it is too large to be read")

// beginning returns an answer with up to size bytes of a file.
func (r *run) beginning(ctx context.Context, by route, address string, size int64) (answer, error) {
	a, err := r.ask(ctx, request{route: by, url: address, limit: size, part: true})
	if err != nil {
		return a, err
	}
	return a, a.err()
}

// exists asks for the beginning of a file. Unlike HEAD, that works with signed URLs too.
func (r *run) exists(ctx context.Context, by route, address string) error {
	a, err := r.beginning(ctx, by, address, 512)
	if err != nil {
		return err
	}
	return a.portal()
}

// below joins a folder's URL and a path.
func below(folder, path string) string {
	return strings.TrimRight(folder, "/") + "/" + strings.TrimLeft(strings.TrimPrefix(path, "./"), "/")
}

// escaped returns the path of a file as apt and dnf send it. They also encode +, which S3 would take for a space.
func escaped(path string) string {
	return strings.ReplaceAll((&url.URL{Path: path}).EscapedPath(), "+", "%2B")
}
