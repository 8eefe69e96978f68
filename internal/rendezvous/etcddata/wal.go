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

// The new WAL starts after a Raft snapshot at this index and term. A joining member then cannot replay the log from
// the start, so it receives the whole database. If etcd created the WAL itself, the member would join without any of
// the restored data.
const firstIndex, firstTerm = 1, 1

// writeSnapshotAndWAL writes the initial Raft snapshot, and a WAL with no entries after that snapshot.
func (m etcdMember) writeSnapshotAndWAL(dir string) error {
	store, err := m.encodeV2Store()
	if err != nil {
		return err
	}
	voters := encodeVarintField(1, m.ID)
	metadata := slices.Concat(encodeBytesField(1, voters), encodeVarintField(2, firstIndex), encodeVarintField(3, firstTerm))
	snapshot := slices.Concat(encodeBytesField(1, store), encodeBytesField(2, metadata))
	snapshot = slices.Concat(encodeVarintField(1, uint64(crc32.Checksum(snapshot, castagnoliTable))), encodeBytesField(2, snapshot))

	const ofMetadata, ofState, ofSum, ofSnapshot = 1, 3, 4, 5
	var l walFile
	l.add(ofSum, nil)
	l.add(ofMetadata, slices.Concat(encodeVarintField(1, m.ID), encodeVarintField(2, m.cluster)))
	l.add(ofSnapshot, slices.Concat(encodeVarintField(1, 0), encodeVarintField(2, 0)))
	l.add(ofSnapshot, slices.Concat(encodeVarintField(1, firstIndex), encodeVarintField(2, firstTerm), encodeBytesField(3, voters)))
	l.add(ofState, slices.Concat(encodeVarintField(1, firstTerm), encodeVarintField(2, m.ID), encodeVarintField(3, firstIndex)))
	return errors.Join(
		durable.Replace(filepath.Join(dir, "snap", fmt.Sprintf("%016x-%016x.snap", firstTerm, firstIndex)), snapshot),
		durable.Replace(filepath.Join(dir, "wal", fmt.Sprintf("%016x-%016x.wal", 0, 0)), l.data))
}

// encodeV2Store returns an etcd v2 store that lists only this member. Before 3.6, etcd reads its membership from the
// v2 store.
func (m etcdMember) encodeV2Store() ([]byte, error) {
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

var castagnoliTable = crc32.MakeTable(crc32.Castagnoli)

// walFile builds a file of etcd's write-ahead log. Each record has a running checksum of all data so far, and is
// padded to a multiple of eight bytes.
type walFile struct {
	data []byte
	sum  uint32
}

func (l *walFile) add(kind uint64, data []byte) {
	l.sum = crc32.Update(l.sum, castagnoliTable, data)
	record := slices.Concat(encodeVarintField(1, kind), encodeVarintField(2, uint64(l.sum)))
	if data != nil {
		record = append(record, encodeBytesField(3, data)...)
	}
	length, filling := uint64(len(record)), -len(record)&7
	if filling > 0 {
		length |= uint64(0x80|filling) << 56
	}
	l.data = slices.Concat(binary.LittleEndian.AppendUint64(l.data, length), record, make([]byte, filling))
}

// encodeVarintField and encodeBytesField each encode one protobuf field.
func encodeVarintField(field byte, value uint64) []byte {
	return binary.AppendUvarint([]byte{field << 3}, value)
}

func encodeBytesField(field byte, value []byte) []byte {
	return append(binary.AppendUvarint([]byte{field<<3 | 2}, uint64(len(value))), value...)
}
