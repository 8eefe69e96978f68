package rendezvous

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"math/rand/v2"
	"reflect"
	"strings"
	"time"
)

// Store is the database that the control planes replicate: versioned records with one kind of write, a conditional
// one. Every decision of the protocol is one such write, so a stale read can delay a decision but never make one.
//
// Calls may be made from many goroutines. Errors are ErrConflict, or wrap ErrStore.
type Store interface {
	// Get returns the record of key, or the zero Record if there is none. It may be stale.
	Get(ctx context.Context, key string) (Record, error)
	// List returns the records whose key begins with prefix, sorted by key. It may be stale.
	List(ctx context.Context, prefix string) ([]Record, error)
	// Put writes value if the record still has this version (0 if it does not exist yet), and returns the new version,
	// which is higher. It returns ErrConflict if the record has another version. After any other error the write may
	// or may not have happened. If the implementation itself repeats a write, the record changes only once.
	Put(ctx context.Context, key string, value []byte, version int64) (int64, error)
}

// Record is one value of the store. Version grows with every write of the key.
type Record struct {
	Key     string
	Value   []byte
	Version int64
}

// ErrConflict says that a record has another version than the writer saw.
var ErrConflict = errors.New("the record was changed by another writer")

// ErrStore says that the store did not answer in time. A write may have happened all the same.
var ErrStore = errors.New("the store does not answer")

// ErrUnreadable says that a member cannot read the files of the store on its disk.
var ErrUnreadable = errors.New("what this disk has of the store cannot be read")

// The keys of the store.
const (
	keyCluster = "cluster"
	keyInit    = "lease/init"
	keyJoin    = "lease/join"
	// The record of keyAdmitted exists only in a restored cluster. Earlier releases do not read it.
	keyAdmitted = "admitted"
	nodePrefix  = "node/"
	poolPrefix  = "pool/"
	// Records under memberPrefix say where each member of the store listens.
	memberPrefix = "member/"
	// Records under remarkPrefix say what people should know about a member's machine. The first release does not read
	// them.
	remarkPrefix = "remark/"
	// Records under addressPrefix say which node enrolled from an address. The first release does not read them.
	addressPrefix = "address/"
	// A record under reopenedPrefix says that the operator has ended the revocation of the record with the rest of its
	// key. Earlier releases do not read them.
	reopenedPrefix = "reopened/"
)

// load reads and decodes one record. If there is none, it returns the zero value.
func load[T any](ctx context.Context, s Store, key string) (T, int64, error) {
	value, record, err := read[T](ctx, s, key)
	return value, record.Version, err
}

// read is load, and also returns the record as it is stored.
func read[T any](ctx context.Context, s Store, key string) (T, Record, error) {
	var value T
	record, err := s.Get(ctx, key)
	if err != nil {
		return value, Record{}, storeError(err)
	}
	if record.Version == 0 {
		return value, Record{}, nil
	}
	if err := json.Unmarshal(record.Value, &value); err != nil {
		return value, Record{}, Errorf(CodeInternal, "the record %s cannot be read: %w", key, err)
	}
	return value, record, nil
}

// encode returns the JSON of value. It keeps the keys of the stored record that this release does not know, because a
// later release wrote them. So that earlier releases can read and change a record,
//
//   - new keys are only at the top of a record, because those inside of a known key are lost;
//   - no known key gets another type;
//   - a new key about a machine names the machine, because Reopen of an earlier release leaves it in the record.
func encode[T any](value T, stored []byte) ([]byte, error) {
	data, err := json.Marshal(value)
	if err != nil || len(stored) == 0 {
		return data, err
	}
	var before, after map[string]json.RawMessage
	if json.Unmarshal(stored, &before) != nil || json.Unmarshal(data, &after) != nil {
		return data, nil // no object: the record has no keys
	}
	for _, f := range reflect.VisibleFields(reflect.TypeFor[T]()) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		delete(before, cmp.Or(name, f.Name))
	}
	if len(before) == 0 {
		return data, nil
	}
	maps.Copy(after, before)
	return json.Marshal(after)
}

// update reads the record of key, applies change to it, and writes it if change returns true. If another writer was
// faster, it does all of this again, so change must decide from its arguments alone. If change returns an error,
// update writes nothing, and returns the value with that error. The pause between two attempts grows, so that hundreds
// of writers of one record get their turn.
func update[T any](ctx context.Context, s Store, key string, change func(value *T, version int64) (bool, error)) (T, error) {
	for attempt := range writeAttempts {
		value, record, err := read[T](ctx, s, key)
		if err != nil {
			return value, err
		}
		write, err := change(&value, record.Version)
		if err != nil || !write {
			return value, err
		}
		data, err := encode(value, record.Value)
		if err != nil {
			return value, Errorf(CodeInternal, "the record %s cannot be written: %w", key, err)
		}
		_, err = s.Put(ctx, key, data, record.Version)
		if err == nil {
			return value, nil
		}
		if !errors.Is(err, ErrConflict) {
			return value, storeError(err)
		}
		select {
		case <-ctx.Done():
			return value, storeError(ctx.Err())
		case <-time.After(rand.N(time.Duration(attempt+1) * writePause)):
		}
	}
	var zero T
	return zero, Errorf(CodeConflict, "%s is being changed by others: ask again", key)
}

func storeError(err error) error {
	var e *Error
	if errors.As(err, &e) {
		return e
	}
	return Caused(CodeUnavailable, err, "the store does not answer: ask again, or another control plane").retryAfter(retryStore)
}
