package pin

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"muster/internal/base/panics"
	"muster/internal/download"
)

// Fetcher fetches files to learn their digests. It keeps none of them.
type Fetcher struct {
	download.Client
	// MaxSize is the largest file, in bytes.
	MaxSize int64
	// Concurrency is the number of files that are fetched at the same time.
	Concurrency int
	// Progress is called after each file.
	Progress func(done, all int)
}

// DefaultFetcher has the limits of gen pin. An archive of all images of a cluster has some gigabytes.
var DefaultFetcher = Fetcher{Client: download.DefaultClient, MaxSize: 32 << 30, Concurrency: 4}

// DigestResult is the answer for one URL.
type DigestResult struct {
	Digest string
	Err    error
}

// FetchDigests fetches each URL once.
func (f Fetcher) FetchDigests(ctx context.Context, urls []string) map[string]DigestResult {
	found := map[string]DigestResult{}
	var mutex sync.Mutex
	var fetching errgroup.Group
	fetching.SetLimit(f.Concurrency)
	urls = slices.Compact(slices.Sorted(slices.Values(urls)))
	for _, u := range urls {
		fetching.Go(func() error {
			defer panics.Catch()
			digest, err := f.fetchDigest(ctx, u)
			mutex.Lock()
			defer mutex.Unlock()
			found[u] = DigestResult{digest, err}
			if f.Progress != nil {
				f.Progress(len(found), len(urls))
			}
			return nil
		})
	}
	_ = fetching.Wait() // errors are in found
	return found
}

func (f Fetcher) fetchDigest(ctx context.Context, address string) (string, error) {
	body, err := f.Open(ctx, download.Request{URL: address})
	if err != nil {
		return "", err
	}
	defer func() { _ = body.Close() }()
	sum := sha256.New()
	size, err := io.Copy(sum, io.LimitReader(body, f.MaxSize+1))
	switch {
	case err != nil:
		return "", err
	case size > f.MaxSize:
		return "", fmt.Errorf("the file is larger than %d bytes", f.MaxSize)
	case size == 0:
		return "", errors.New("the file is empty")
	}
	return hex.EncodeToString(sum.Sum(nil)), nil
}
