// Package publishertest plays the publishers of keys, packages, container images and files on loopback, under their real
// names and with their formats, redirects and tokens. Its keys, logins and tokens are only for tests.
package publishertest

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// Internet is servers by their names. A name that has got neither a file nor a handler does not resolve.
type Internet struct {
	// CA signs the certificates of all servers but the private ones, which PrivateCA signs. Both are PEM.
	CA, PrivateCA []byte

	t          testing.TB
	plain, tls *httptest.Server

	access   sync.Mutex
	files    map[string][]byte
	hosts    map[string]http.Handler
	private  map[string]bool
	requests []Request
	sent     int64
	// intercept may be nil.
	intercept func(http.ResponseWriter, *http.Request) bool
}

// Request is what a server has got. URL has no scheme.
type Request struct{ Method, URL, Authorization, Referer string }

// New returns an internet without servers, which ends with the test.
func New(t testing.TB) *Internet {
	i := &Internet{t: t, files: map[string][]byte{}, hosts: map[string]http.Handler{}, private: map[string]bool{}}
	public := newAuthority(t, "public CA, only for tests")
	private := newAuthority(t, "private CA, only for tests")
	i.CA = public.pem
	i.PrivateCA = private.pem
	i.plain = httptest.NewServer(i)
	i.tls = httptest.NewUnstartedServer(i)
	i.tls.Config.ErrorLog = log.New(io.Discard, "", 0) // tests have clients that refuse the certificate
	i.tls.TLS = &tls.Config{GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		i.access.Lock()
		defer i.access.Unlock()
		if i.private[hello.ServerName] {
			return private.certificate(hello.ServerName)
		}
		return public.certificate(hello.ServerName)
	}}
	i.tls.StartTLS()
	t.Cleanup(i.plain.Close)
	t.Cleanup(i.tls.Close)
	return i
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Roots has CA.
func (i *Internet) Roots() *x509.CertPool {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(i.CA)
	return roots
}

// Dial connects to the server with a name or IP address. Ports that end in 80 have no TLS.
func (i *Internet) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, _ := net.SplitHostPort(address)
	i.access.Lock()
	_, known := i.hosts[host]
	i.access.Unlock()
	if !known {
		return nil, &net.DNSError{Name: host, Err: "no such host", IsNotFound: true}
	}
	server := i.tls
	if strings.HasSuffix(port, "80") {
		server = i.plain
	}
	return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
}

// Handle gives a host a handler in place of its files.
func (i *Internet) Handle(host string, handler http.HandlerFunc) {
	i.access.Lock()
	defer i.access.Unlock()
	i.hosts[host] = handler
}

// Intercept makes servers misbehave. The function gets each request first, and reports whether it has answered.
func (i *Internet) Intercept(intercept func(http.ResponseWriter, *http.Request) bool) {
	i.access.Lock()
	defer i.access.Unlock()
	i.intercept = intercept
}

// MakePrivate gives a host a certificate of PrivateCA.
func (i *Internet) MakePrivate(host string) {
	i.access.Lock()
	defer i.access.Unlock()
	i.private[host] = true
}

// Put serves a file at HOST/PATH.
func (i *Internet) Put(address string, data []byte) {
	i.access.Lock()
	defer i.access.Unlock()
	i.files[address] = data
	if host, _, _ := strings.Cut(address, "/"); i.hosts[host] == nil {
		i.hosts[host] = http.HandlerFunc(i.ServeFile)
	}
}

// Remove deletes the files whose addresses begin with a text, and fails the test if there is none.
func (i *Internet) Remove(beginning string) {
	i.t.Helper()
	i.access.Lock()
	defer i.access.Unlock()
	before := len(i.files)
	for address := range i.files {
		if strings.HasPrefix(address, beginning) {
			delete(i.files, address)
		}
	}
	if len(i.files) == before {
		i.t.Fatalf("no file begins with %s", beginning)
	}
}

// File returns what Put has got.
func (i *Internet) File(address string) ([]byte, bool) {
	i.access.Lock()
	defer i.access.Unlock()
	data, has := i.files[address]
	return data, has
}

// ServeFile answers with a file of Put, or with 404.
func (i *Internet) ServeFile(w http.ResponseWriter, r *http.Request) {
	data, has := i.File(hostOf(r) + r.URL.Path)
	if !has {
		http.NotFound(w, r)
		return
	}
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(data))
}

func hostOf(r *http.Request) string {
	host, _, _ := strings.Cut(r.Host, ":")
	return host
}

// Redirect sends every request for a host to the same path below a URL.
func (i *Internet) Redirect(host, to string) {
	i.Handle(host, func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, to+r.URL.RequestURI(), http.StatusFound)
	})
}

// Requests returns all so far, and Sent the bytes of their answers.
func (i *Internet) Requests() []Request {
	i.access.Lock()
	defer i.access.Unlock()
	return slices.Clone(i.requests)
}

func (i *Internet) Sent() int64 {
	i.access.Lock()
	defer i.access.Unlock()
	return i.sent
}

func (i *Internet) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	i.access.Lock()
	i.requests = append(i.requests, Request{r.Method, r.Host + r.URL.RequestURI(), r.Header.Get("Authorization"), r.Referer()})
	handler := i.hosts[hostOf(r)]
	intercept := i.intercept
	i.access.Unlock()
	if intercept != nil && intercept(w, r) {
		return
	}
	if handler == nil {
		http.Error(w, "no such host", http.StatusBadGateway)
		return
	}
	handler.ServeHTTP(counting{w, i}, r)
}

type counting struct {
	http.ResponseWriter
	in *Internet
}

func (c counting) Write(data []byte) (int, error) {
	c.in.access.Lock()
	c.in.sent += int64(len(data))
	c.in.access.Unlock()
	return c.ResponseWriter.Write(data)
}

// Proxy starts an HTTP proxy to the servers, and returns its HOST:PORT. With a login it wants that as basic authentication.
func (i *Internet) Proxy(login string) string {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if login != "" && r.Header.Get("Proxy-Authorization") != Basic(login) {
			w.WriteHeader(http.StatusProxyAuthRequired)
			return
		}
		if r.Method != http.MethodConnect {
			i.ServeHTTP(w, r)
			return
		}
		server, err := i.Dial(r.Context(), "tcp", r.Host)
		if err != nil {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		defer server.Close()
		client, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer client.Close()
		_, _ = io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
		go func() {
			_, _ = io.Copy(server, client)
			server.Close()
		}()
		_, _ = io.Copy(client, server)
	}))
	i.t.Cleanup(proxy.Close)
	return proxy.Listener.Addr().String()
}

type authority struct {
	key    *ecdsa.PrivateKey
	own    *x509.Certificate
	pem    []byte
	issued map[string]*tls.Certificate
}

func newAuthority(t testing.TB, name string) *authority {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	own := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour),
		NotAfter: time.Now().AddDate(0, 0, 1), IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	der, err := x509.CreateCertificate(rand.Reader, own, own, key.Public(), key)
	must(t, err)
	return &authority{key, own, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), map[string]*tls.Certificate{}}
}

func (a *authority) certificate(host string) (*tls.Certificate, error) {
	if a.issued[host] == nil {
		der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{SerialNumber: big.NewInt(2), DNSNames: []string{host},
			NotBefore: a.own.NotBefore, NotAfter: a.own.NotAfter}, a.own, a.key.Public(), a.key)
		if err != nil {
			return nil, err
		}
		a.issued[host] = &tls.Certificate{Certificate: [][]byte{der}, PrivateKey: a.key}
	}
	return a.issued[host], nil
}
