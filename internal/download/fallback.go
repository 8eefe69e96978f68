package download

import (
	"context"
	"os"
	"path/filepath"

	"muster/internal/base/durable"
)

// lastDownload is the last file of a source that has arrived.
type lastDownload struct{ Name, Digest string }

// FetchSourceWithFallback is Get for a file that is of use without the others of its release. If today's does not arrive, it says
// so and returns the last one that did.
func (c *Cache) FetchSourceWithFallback(ctx context.Context, s Source) (path, name string, err error) {
	if s.SHA256 != "" || c.OfflineDir != "" { // people have chosen the file
		return c.FetchSource(ctx, s)
	}
	record := filepath.Join(c.Dir, "last", sha256Hex(s.URL+"\n"+s.Checksums))
	var last lastDownload
	_ = durable.ReadJSON(record, &last) // without it there is no last file

	// Earlier releases wrote no record, and Get replaces their list.
	list, _ := os.ReadFile(c.indexPath(s.Checksums))
	if found, err := s.findChecksumEntry(list); err == nil && last.Digest == "" && c.Has(found.digest) {
		last = lastDownload{URLBaseName(found.url), found.digest}
		_ = durable.WriteJSON(record, last) // a cache that is full or read-only still has the file
	}
	path, name, err = c.FetchSource(ctx, s)
	if err == nil {
		_ = durable.WriteJSON(record, lastDownload{name, filepath.Base(path)}) // likewise
		return path, name, nil
	}
	if ctx.Err() != nil || last.Digest == "" || !c.Has(last.Digest) {
		return "", "", err
	}
	c.noticef("%v; taking the %s that an earlier run has fetched", err, last.Name)
	path, err = c.FetchByDigest(ctx, s.URL, last.Digest)
	return path, last.Name, err
}
