//go:build libsqlite3

package dqlite

import (
	"context"
	"errors"
	"slices"
	"sync"

	"muster/internal/rendezvous"
)

// Periodic tasks list the same records every few seconds, and the leader is usually another machine. So each member
// caches the last result for each prefix, and fetches only the changed records. Records are never deleted and their
// versions only increase, so a key range is unchanged if the sum of its versions is unchanged.

// maxUnsplitRecords is the largest number of cached records for which a changed key range is read whole instead of
// being bisected.
const maxUnsplitRecords = 16

// listCache holds the last result of List for each prefix. The slices are never modified.
type listCache struct {
	mu       sync.Mutex
	byPrefix map[string][]rendezvous.Record
}

func (c *listCache) get(prefix string) []rendezvous.Record {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.byPrefix[prefix]
}

func (c *listCache) set(prefix string, records []rendezvous.Record) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byPrefix == nil {
		c.byPrefix = map[string][]rendezvous.Record{}
	}
	c.byPrefix[prefix] = records
}

// keyRange is the half-open range of keys [first, end).
type keyRange struct{ first, end string }

// List implements rendezvous.Store.
func (s *Store) List(ctx context.Context, prefix string) ([]rendezvous.Record, error) {
	var records []rendezvous.Record
	err := s.retry(ctx, func(ctx context.Context) (err error) {
		records, err = s.refreshRange(ctx, keyRange{prefix, prefix + "\U0010FFFF"}, s.lists.get(prefix))
		return err
	})
	if err != nil {
		return nil, err
	}
	s.lists.set(prefix, records)
	records = slices.Clone(records)
	for i := range records {
		records[i].Value = slices.Clone(records[i].Value)
	}
	return records, nil
}

// refreshRange returns the current records in a key range. known is the cached result for the range, and changes are
// found by bisection.
func (s *Store) refreshRange(ctx context.Context, keys keyRange, known []rendezvous.Record) ([]rendezvous.Record, error) {
	var knownSum, sum int64
	for _, r := range known {
		knownSum += r.Version
	}
	row := s.db.QueryRowContext(ctx, "SELECT coalesce(sum(version), 0) FROM records WHERE key >= ? AND key < ?", keys.first, keys.end)
	if err := row.Scan(&sum); err != nil {
		return nil, err
	}
	if sum == knownSum {
		return known, nil
	}
	if len(known) <= maxUnsplitRecords {
		return s.readRange(ctx, keys)
	}
	middle := len(known) / 2
	lower, err := s.refreshRange(ctx, keyRange{keys.first, known[middle].Key}, known[:middle])
	if err != nil {
		return nil, err
	}
	upper, err := s.refreshRange(ctx, keyRange{known[middle].Key, keys.end}, known[middle:])
	if err != nil {
		return nil, err
	}
	return slices.Concat(lower, upper), nil
}

func (s *Store) readRange(ctx context.Context, keys keyRange) (records []rendezvous.Record, err error) {
	rows, err := s.db.QueryContext(ctx, "SELECT key, value, version FROM records WHERE key >= ? AND key < ? ORDER BY key",
		keys.first, keys.end)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	for rows.Next() {
		var r rendezvous.Record
		if err := rows.Scan(&r.Key, &r.Value, &r.Version); err != nil {
			return nil, err
		}
		records = append(records, r)
	}
	return records, rows.Err()
}
