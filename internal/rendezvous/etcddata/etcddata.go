// Package etcddata converts an etcd snapshot into the data directory of a new single-member cluster. Start reading at
// Restore.
//
// etcdutl can do the same, but some Kubernetes images lack it, older versions cannot raise the revision, and its
// library would double the size of the rendezvous binary. So this package produces the same result: it rewrites the
// few database records that refer to the old members, and starts a new write-ahead log (WAL). TestRealEtcd in package
// operator tests the result with etcd 3.4 to 3.7. Source of the formats: etcdutl/snapshot, server/storage/schema and
// server/storage/wal of etcd 3.7.0.
package etcddata

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"go.etcd.io/bbolt"
)

// etcdMember is the only member of the new cluster, in the JSON format of etcd's members bucket.
type etcdMember struct {
	ID       uint64   `json:"id"`
	PeerURLs []string `json:"peerURLs"`
	Name     string   `json:"name"`
	cluster  uint64
}

// Restore creates the data directory of an etcd member with the given name and peer URL. fill must write and verify
// the snapshot. began is the start time of the restore. After a failure, the caller must empty the directory.
//
// The cluster ID is random. etcd would derive it from the peer URL, and would then accept machines of the lost cluster
// as members.
func Restore(dir, name, peerURL string, began time.Time, fill func(io.Writer) error) error {
	m, memberDir := etcdMember{ID: rand.Uint64(), PeerURLs: []string{peerURL}, Name: name, cluster: rand.Uint64()},
		filepath.Join(dir, "member")
	if _, err := os.Lstat(memberDir); !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s is not empty: only a blank machine restores a backup; delete what is there if no cluster needs it", dir)
	}
	path := filepath.Join(memberDir, "snap", "db")
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	if err := writeDatabase(path, fill); err != nil {
		return err
	}
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoFreelistSync: true})
	if err != nil {
		return fmt.Errorf("etcd's snapshot: %w", err)
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		if tx.Bucket([]byte("key")) == nil || tx.Bucket([]byte("meta")) == nil {
			return errors.New("etcd's snapshot has no keys")
		}
		return errors.Join(m.resetMembership(tx), raiseRevision(tx, began))
	})
	if err := errors.Join(err, db.Close()); err != nil {
		return err
	}
	return m.writeSnapshotAndWAL(memberDir)
}

// writeDatabase writes the snapshot to path, without its trailing SHA-256.
func writeDatabase(path string, fill func(io.Writer) error) (err error) {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	if err := fill(file); err != nil {
		return err
	}
	size, err := file.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	return file.Truncate(size - sha256.Size)
}

// resetMembership replaces the old members with m, clears their alarms, and resets the applied Raft index. With the
// old index, etcd would skip the entries of its new log, and every write would hang.
func (m etcdMember) resetMembership(tx *bbolt.Tx) error {
	for _, name := range []string{"members", "members_removed", "alarm"} {
		if tx.Bucket([]byte(name)) != nil {
			if err := tx.DeleteBucket([]byte(name)); err != nil {
				return err
			}
		}
		if _, err := tx.CreateBucket([]byte(name)); err != nil {
			return err
		}
	}
	record, err := json.Marshal(m)
	if err != nil {
		return err
	}
	meta := tx.Bucket([]byte("meta"))
	for key, value := range map[string][]byte{
		"consistent_index": binary.BigEndian.AppendUint64(nil, firstIndex), "term": binary.BigEndian.AppendUint64(nil, firstTerm),
		"confState": fmt.Appendf(nil, `{"voters":[%d],"auto_leave":false}`, m.ID),
	} {
		if meta.Get([]byte(key)) != nil { // etcd 3.4 has only consistent_index
			err = errors.Join(err, meta.Put([]byte(key), value))
		}
	}
	return errors.Join(err, tx.Bucket([]byte("members")).Put(fmt.Appendf(nil, "%x", m.ID), record))
}

// raiseRevision jumps to a revision that no client has seen, and marks all earlier revisions as compacted. This forces
// surviving kubelets and controllers to relist. Otherwise their caches would keep objects from after the backup.
//
// The revision is derived from the clock, so that it also exceeds the revisions of an earlier restore of the same
// backup.
func raiseRevision(tx *bbolt.Tx, began time.Time) error {
	const leastStep, perSecond = 1_000_000_000, 10_000
	keys := tx.Bucket([]byte("key"))
	var latest uint64
	if last, _ := keys.Cursor().Last(); len(last) >= 8 {
		latest = binary.BigEndian.Uint64(last)
	}
	revision := binary.BigEndian.AppendUint64(nil, max(latest+leastStep, uint64(began.Unix())*perSecond))
	revision = binary.BigEndian.AppendUint64(append(revision, '_'), 0)
	return errors.Join(keys.Put(revision, []byte{}), tx.Bucket([]byte("meta")).Put([]byte("scheduledCompactRev"), revision))
}
