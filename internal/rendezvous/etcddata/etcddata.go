// Package etcddata turns a snapshot of etcd into the data folder of a new cluster with one member.
//
// etcdutl does that too, but the images of Kubernetes do not all have it, older ones cannot raise the revision, and its
// library would double the size of the rendezvous. So this package writes the same: it changes the few records in the
// database that tie it to the old members, and begins a new log. TestRealEtcd of package operator tries the result with
// etcd 3.4 to 3.7. Source of the formats: etcdutl/snapshot, server/storage/schema and server/storage/wal of etcd 3.7.0.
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

// etcdMember is the only member of the new cluster, as the database has it.
type etcdMember struct {
	ID       uint64   `json:"id"`
	PeerURLs []string `json:"peerURLs"`
	Name     string   `json:"name"`
	cluster  uint64
}

// Restore makes the data folder of the member with this name and peer URL. fill writes the snapshot and checks it. began
// is the time of the restore. After a failure the folder has to be emptied.
//
// The cluster gets a random id. etcd would make it from the peer URL, and would then take machines of the lost cluster
// for its members.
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

// writeDatabase writes the snapshot without the digest at its end.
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

// resetMembership removes the old members and their alarms, and sets how far the log is applied. With the old position
// etcd would skip the entries of its new log, and every write would hang.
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
		if meta.Get([]byte(key)) != nil { // etcd 3.4 has only the first one
			err = errors.Join(err, meta.Put([]byte(key), value))
		}
	}
	return errors.Join(err, tx.Bucket([]byte("members")).Put(fmt.Appendf(nil, "%x", m.ID), record))
}

// raiseRevision goes on with a revision that no client has seen, and marks all earlier ones as compacted. Kubelets and
// controllers that survived then read everything anew. Otherwise they would keep what they saw after the backup.
//
// The revision follows the clock, so that it is also higher than those of an earlier restore of the same backup.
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
