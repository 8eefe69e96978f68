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

// Fetcher downloads files to compute their digests. It does not store the files.
type Fetcher struct {
	download.Client
	// MaxSize is the size limit for a file, in bytes.
	MaxSize int64
	// Concurrency is the number of files that are downloaded in parallel.
	Concurrency int
	// Progress is called after each file.
	Progress func(done, all int)
}

// DefaultFetcher has the limits that gen pin uses. The size limit is high because an archive of a cluster's container
// images takes several gigabytes.
var DefaultFetcher = Fetcher{Client: download.DefaultClient, MaxSize: 32 << 30, Concurrency: 4}

// DigestResult is the digest of the file at one URL, or the error from downloading it.
type DigestResult struct {
	Digest string
	Err    error
}

// FetchDigests downloads each distinct URL once, and returns the results by URL.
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
	_ = fetching.Wait() // each error is stored in its DigestResult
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
