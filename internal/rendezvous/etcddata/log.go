package etcddata

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"path"
	"path/filepath"
	"slices"

	"muster/internal/base/durable"
)

// The new log begins after a snapshot of Raft at this index and term. A member that joins cannot get the start of the log
// then, and is sent the whole database. With a log that etcd begins by itself it would join without any of the data.
const firstIndex, firstTerm = 1, 1

// writeLog writes that snapshot, and a log that has nothing after it.
func (m member) writeLog(folder string) error {
	store, err := m.oldStore()
	if err != nil {
		return err
	}
	voters := number(1, m.ID)
	metadata := slices.Concat(nested(1, voters), number(2, firstIndex), number(3, firstTerm))
	snapshot := slices.Concat(nested(1, store), nested(2, metadata))
	snapshot = slices.Concat(number(1, uint64(crc32.Checksum(snapshot, castagnoli))), nested(2, snapshot))

	const ofMetadata, ofState, ofSum, ofSnapshot = 1, 3, 4, 5
	var l log
	l.add(ofSum, nil)
	l.add(ofMetadata, slices.Concat(number(1, m.ID), number(2, m.cluster)))
	l.add(ofSnapshot, slices.Concat(number(1, 0), number(2, 0)))
	l.add(ofSnapshot, slices.Concat(number(1, firstIndex), number(2, firstTerm), nested(3, voters)))
	l.add(ofState, slices.Concat(number(1, firstTerm), number(2, m.ID), number(3, firstIndex)))
	return errors.Join(
		durable.Replace(filepath.Join(folder, "snap", fmt.Sprintf("%016x-%016x.snap", firstTerm, firstIndex)), snapshot),
		durable.Replace(filepath.Join(folder, "wal", fmt.Sprintf("%016x-%016x.wal", 0, 0)), l.data))
}

// oldStore returns the store of etcd's version 2 with this member. Before 3.6 etcd takes its members from there.
func (m member) oldStore() ([]byte, error) {
	type node struct {
		Path, Value string
		Children    map[string]node
	}
	addresses, err := json.Marshal(map[string]any{"peerURLs": m.PeerURLs})
	if err != nil {
		return nil, err
	}
	at := fmt.Sprintf("/0/members/%x", m.ID)
	tree := node{Path: at, Children: map[string]node{
		"raftAttributes": {Path: at + "/raftAttributes", Value: string(addresses)},
		"attributes":     {Path: at + "/attributes", Value: fmt.Sprintf(`{"name":%q}`, m.Name)},
	}}
	for tree.Path != "/" {
		tree = node{Path: path.Dir(tree.Path), Children: map[string]node{path.Base(tree.Path): tree}}
	}
	return json.Marshal(map[string]any{"Root": tree})
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// log is a file of etcd's write-ahead log. Each record has the checksum of all data up to it, and is filled up to eight bytes.
type log struct {
	data []byte
	sum  uint32
}

func (l *log) add(kind uint64, data []byte) {
	l.sum = crc32.Update(l.sum, castagnoli, data)
	record := slices.Concat(number(1, kind), number(2, uint64(l.sum)))
	if data != nil {
		record = append(record, nested(3, data)...)
	}
	length, filling := uint64(len(record)), -len(record)&7
	if filling > 0 {
		length |= uint64(0x80|filling) << 56
	}
	l.data = slices.Concat(binary.LittleEndian.AppendUint64(l.data, length), record, make([]byte, filling))
}

// number and nested encode one field of a protocol buffer.
func number(field byte, value uint64) []byte { return binary.AppendUvarint([]byte{field << 3}, value) }

func nested(field byte, value []byte) []byte {
	return append(binary.AppendUvarint([]byte{field<<3 | 2}, uint64(len(value))), value...)
}
