// Package etcdtest is for tests only. It makes databases as etcd has them, with the library that etcd uses.
package etcdtest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"path/filepath"
	"testing"

	"go.etcd.io/bbolt"
)

// PageSize is that of all databases, in bytes.
const PageSize = 4096

// Key returns the key under which etcd stores a revision.
func Key(revision int) []byte {
	return binary.BigEndian.AppendUint64(append(binary.BigEndian.AppendUint64(nil, uint64(revision)), '_'), 0)
}

// Open makes a database with the buckets key and meta. etcd before 3.4 writes the list of free pages into it.
func Open(t testing.TB, freelist bool) *bbolt.DB {
	t.Helper()
	db, err := bbolt.Open(filepath.Join(t.TempDir(), "db"), 0o600,
		&bbolt.Options{NoFreelistSync: !freelist, NoSync: true, NoGrowSync: true, PageSize: PageSize})
	must(t, err)
	t.Cleanup(func() { must(t, db.Close()) })
	must(t, db.Update(func(tx *bbolt.Tx) error {
		_, ofKeys := tx.CreateBucket([]byte("key"))
		_, ofMeta := tx.CreateBucket([]byte("meta"))
		return errors.Join(ofKeys, ofMeta)
	}))
	return db
}

// Snapshot returns a database as etcd sends it, without the digest at the end.
func Snapshot(t testing.TB, db *bbolt.DB) []byte {
	t.Helper()
	var data bytes.Buffer
	must(t, db.View(func(tx *bbolt.Tx) error {
		_, err := tx.WriteTo(&data)
		return err
	}))
	return data.Bytes()
}

// Database returns the Snapshot of a database that has this value at each revision from 1 to latest.
func Database(t testing.TB, latest int, value []byte) []byte {
	t.Helper()
	db := Open(t, false)
	must(t, db.Update(func(tx *bbolt.Tx) (err error) {
		for revision := 1; revision <= latest && err == nil; revision++ {
			err = tx.Bucket([]byte("key")).Put(Key(revision), value)
		}
		return err
	}))
	return Snapshot(t, db)
}

// Damaged returns a copy of a Database in which the first page that has a revision is zeroed.
func Damaged(database []byte, revision int) []byte {
	data := bytes.Clone(database)
	clear(data[bytes.Index(data, Key(revision))/PageSize*PageSize:][:PageSize])
	return data
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
