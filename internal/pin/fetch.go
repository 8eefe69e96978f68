package pin

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"muster/internal/fault"
)

// Fetcher fetches files to learn their digests. It keeps none of them.
type Fetcher struct {
	// Answer is how long a server may take until it answers, and for each Least bytes of a file.
	Answer time.Duration
	Least  int
	// Size is the largest file, in bytes.
	Size int64
	// AtOnce is the number of files that are fetched at the same time.
	AtOnce int
	// Progress is called after each file.
	Progress func(done, all int)
}

// Usual has the limits of gen pin. An archive of all images of a cluster has some gigabytes. Machines also give up
// below 1,000 bytes a second.
var Usual = Fetcher{Answer: 30 * time.Second, Least: 30_000, Size: 32 << 30, AtOnce: 4}

// Found is the answer for one URL.
type Found struct {
	Digest string
	Err    error
}

// Digests fetches each URL once.
func (f Fetcher) Digests(ctx context.Context, urls []string) map[string]Found {
	transport := &http.Transport{
		Proxy: http.ProxyFromEnvironment, DialContext: (&net.Dialer{Timeout: f.Answer}).DialContext, TLSHandshakeTimeout: f.Answer,
		ResponseHeaderTimeout: f.Answer, DisableCompression: true, // the digest is that of the file as it was sent
	}
	defer transport.CloseIdleConnections()
	client := &http.Client{Transport: transport, CheckRedirect: checkRedirect}
	found := map[string]Found{}
	var access sync.Mutex
	var fetching errgroup.Group
	fetching.SetLimit(f.AtOnce)
	urls = slices.Compact(slices.Sorted(slices.Values(urls)))
	for _, u := range urls {
		fetching.Go(func() error {
			defer fault.Catch()
			digest, err := f.digest(ctx, client, u)
			access.Lock()
			defer access.Unlock()
			found[u] = Found{digest, err}
			if f.Progress != nil {
				f.Progress(len(found), len(urls))
			}
			return nil
		})
	}
	_ = fetching.Wait() // errors are in found
	return found
}

// errRedirect says why a redirect is not followed.
var errRedirect = errors.New("the server redirects")

// checkRedirect keeps a download that began with TLS on TLS, because its digest is trusted from then on.
func checkRedirect(next *http.Request, before []*http.Request) error {
	switch {
	case before[0].URL.Scheme == "https" && next.URL.Scheme != "https":
		return fmt.Errorf("%w to http://%s, without TLS: take the digest from the file's publisher", errRedirect, next.URL.Host)
	case len(before) >= 10:
		return fmt.Errorf("%w more than 10 times", errRedirect)
	}
	return nil
}

// errStalled ends a transfer that has stopped or only drips.
var errStalled = errors.New("the download stalled")

func (f Fetcher) digest(ctx context.Context, client *http.Client, address string) (string, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return "", errors.New("this is no URL")
	}
	response, err := client.Do(request)
	if err != nil {
		if outer := new(url.Error); errors.As(err, &outer) { // it repeats the address
			err = outer.Err
		}
		if errors.Is(err, errRedirect) {
			return "", err
		}
		return "", fmt.Errorf("no answer: %w", err)
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("the server answers %s", response.Status)
	}
	kind, _, _ := mime.ParseMediaType(response.Header.Get("Content-Type"))
	if ending := path.Ext(request.URL.Path); kind == "text/html" && !strings.HasPrefix(ending, ".htm") {
		return "", errors.New("the server answers with a web page: write the URL of the file itself")
	}
	sum := sha256.New()
	stalled := time.AfterFunc(f.Answer, func() { cancel(errStalled) })
	defer stalled.Stop()
	came := 0
	size, err := io.Copy(sum, io.LimitReader(reader(func(p []byte) (int, error) {
		n, err := response.Body.Read(p)
		if came += n; n > 0 && came >= f.Least {
			came = 0
			stalled.Reset(f.Answer)
		}
		return n, err
	}), f.Size+1))
	switch {
	case errors.Is(context.Cause(ctx), errStalled):
		return "", fmt.Errorf("%w after %d bytes, for %s", errStalled, size, f.Answer)
	case err != nil:
		return "", fmt.Errorf("only %d bytes came: %w", size, err)
	case size > f.Size:
		return "", fmt.Errorf("the file is larger than %d bytes", f.Size)
	case size == 0:
		return "", errors.New("the file is empty")
	}
	return hex.EncodeToString(sum.Sum(nil)), nil
}

type reader func([]byte) (int, error)

func (r reader) Read(p []byte) (int, error) { return r(p) }

// Shown returns an address without its password.
func Shown(address string) string {
	if u, err := url.Parse(address); err == nil && u.User != nil {
		return u.Redacted()
	}
	return address
}
