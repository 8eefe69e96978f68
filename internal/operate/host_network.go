package operate

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"regexp"
	"slices"

	"muster/internal/base/panics"
	"muster/internal/rendezvous/backup"
)

// hostNetworkFields maps a prefix of etcd's keys to the protobuf field numbers that lead from the object to its pod
// spec's hostNetwork. Source: generated.proto of core/v1 and batch/v1 in k8s.io/api.
var hostNetworkFields = map[string][]uint64{"registry/pods/": {2, 11}, "registry/cronjobs/": {2, 5, 2, 6, 2, 11}}

// maxEtcdRecordSize exceeds etcd's limit for a request, which is 1.5 MiB by default.
const maxEtcdRecordSize = 2 << 20

// HostNetworkPods returns NAMESPACE/NAME of the pods and CronJobs in a backup that use hostNetwork. It may also return
// some that were deleted shortly before the backup.
func (c *Cluster) HostNetworkPods(b Backup) ([]string, error) {
	identity, err := backup.ParseIdentity(c.BackupKey())
	if err != nil {
		return nil, err
	}
	snapshot, into := io.Pipe()
	defer snapshot.Close()
	go func() {
		defer panics.Catch()
		_, err := backup.Read(b.newReader(), identity, c.trust, into)
		into.CloseWithError(err)
	}()
	return findHostNetworkPods(snapshot)
}

// findHostNetworkPods searches an etcd snapshot for the keys of pods. It does not use bbolt, which would need the
// unencrypted snapshot in a file.
func findHostNetworkPods(snapshot io.Reader) ([]string, error) {
	reader := bufio.NewReaderSize(snapshot, 4*maxEtcdRecordSize)
	found := map[string]bool{}
	for {
		_, err := reader.ReadSlice('/')
		if errors.Is(err, io.EOF) {
			return slices.Sorted(maps.Keys(found)), nil
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return nil, err
		}
		for prefix, fields := range hostNetworkFields {
			if start, _ := reader.Peek(len(prefix)); string(start) != prefix { // the next read repeats an error
				continue
			}
			record, _ := reader.Peek(maxEtcdRecordSize)
			if name, uses := usesHostNetwork(record[len(prefix):], fields); uses {
				found[name] = true
			}
		}
	}
}

// objectNamePattern matches NAMESPACE/NAME at the end of a key, and the tag of the record's next field. The record of
// a deletion ends with its key, and must not be read together with the one that follows it in the file.
var objectNamePattern = regexp.MustCompile(`^([a-z0-9-]+/[a-z0-9.-]+)\x10`)

// usesHostNetwork decodes the rest of an mvccpb.KeyValue, which begins with NAMESPACE/NAME. Its field 5 has a magic
// number and a runtime.Unknown, whose field 2 is the object.
func usesHostNetwork(record []byte, fields []uint64) (name string, uses bool) {
	match := objectNamePattern.FindSubmatch(record)
	if match == nil {
		return "", false
	}
	name = string(match[1])
	wrapper, isObject := bytes.CutPrefix(protobufField(record[len(name):], 5), []byte("k8s\x00"))
	value := protobufField(wrapper, 2)
	for _, number := range fields {
		value = protobufField(value, number)
	}
	return name, isObject && bytes.Equal(value, []byte{1})
}

// protobufField returns the encoded value of a varint field, or the contents of a length-delimited field. It returns
// nil if the message lacks the field or is malformed.
func protobufField(message []byte, number uint64) []byte {
	const varint, lengthDelimited = 0, 2
	for {
		tag, tagSize := binary.Uvarint(message)
		if tagSize <= 0 || tag>>3 == 0 { // zeros pad the pages, and are no field
			return nil
		}
		message = message[tagSize:]
		length, size := binary.Uvarint(message)
		var value []byte
		switch {
		case size > 0 && tag&7 == varint:
			value, message = message[:size], message[size:]
		case size > 0 && tag&7 == lengthDelimited && length <= uint64(len(message)-size):
			value, message = message[size:][:length], message[size:][length:]
		default:
			return nil
		}
		if tag>>3 == number {
			return value
		}
	}
}
