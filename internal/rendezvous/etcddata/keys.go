package etcddata

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"

	"go.etcd.io/bbolt"
)

// DeleteKeys removes all revisions of each key that has a matching revision. A record is the encoded key and value. dir
// must have been created by Restore, and not yet opened by etcd.
func DeleteKeys(dir string, matches func(key, record []byte) bool) error {
	db, err := bbolt.Open(filepath.Join(dir, "member", "snap", "db"), 0o600, &bbolt.Options{NoFreelistSync: true})
	if err != nil {
		return fmt.Errorf("etcd's snapshot: %w", err)
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		records := tx.Bucket([]byte("key"))
		for _, revision := range matchingRevisions(records, matches) {
			if err := records.Delete(revision); err != nil {
				return err
			}
		}
		return nil
	})
	return errors.Join(err, db.Close())
}

func matchingRevisions(records *bbolt.Bucket, matches func(key, record []byte) bool) (revisions [][]byte) {
	keys := map[string]bool{}
	cursor := records.Cursor()
	for revision, record := cursor.First(); revision != nil; revision, record = cursor.Next() {
		if key := recordKey(record); matches(key, record) {
			keys[string(key)] = true
		}
	}
	for revision, record := cursor.First(); revision != nil; revision, record = cursor.Next() {
		if keys[string(recordKey(record))] {
			revisions = append(revisions, bytes.Clone(revision))
		}
	}
	return revisions
}

// recordKey returns the key of an encoded mvccpb.KeyValue message. It returns nil for the empty record that
// raiseRevision writes.
func recordKey(record []byte) []byte {
	const firstField = 1<<3 | 2 // protobuf tag: field 1, length-delimited
	rest, found := bytes.CutPrefix(record, []byte{firstField})
	length, size := binary.Uvarint(rest)
	if !found || size <= 0 || length > uint64(len(rest)-size) {
		return nil
	}
	return rest[size:][:length]
}
