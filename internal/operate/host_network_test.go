package operate

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"go.etcd.io/bbolt"

	"muster/test/support/etcdtest"
)

func encodeField(number byte, parts ...[]byte) []byte {
	value := slices.Concat(parts...)
	return append(binary.AppendUvarint([]byte{number<<3 | 2}, uint64(len(value))), value...)
}

func encodePodSpec(containers int, hostNetwork byte) []byte {
	return encodeField(2, encodeField(2, bytes.Repeat([]byte("/container"), containers)), []byte{4 << 3, 30, 11 << 3, hostNetwork})
}

func encodeEtcdRecord(key string, object []byte) []byte {
	revisions := []byte{2 << 3, 0x81, 0x01, 3 << 3, 5, 4 << 3, 1}
	wrapper := slices.Concat([]byte("k8s\x00"), encodeField(1, []byte("kind")), encodeField(2, encodeField(1, []byte("metadata")), object))
	return slices.Concat(encodeField(1, []byte(key)), revisions, encodeField(5, wrapper))
}

// encodeTombstone returns the record of a deletion, which has nothing but the key.
func encodeTombstone(key string) []byte { return encodeField(1, []byte(key)) }

func TestFindHostNetworkPods(t *testing.T) {
	onHost := encodePodSpec(10_000, 1)
	cutOff := encodeEtcdRecord("/registry/pods/default/cut-off", onHost)
	snapshot := slices.Concat(
		make([]byte, 5*maxEtcdRecordSize),
		encodeTombstone("/registry/pods/default/tombstone"),
		encodeEtcdRecord("/registry/pods/metallb/speaker", onHost),
		encodeTombstone("/registry/pods/default/last-in-its-page"),
		make([]byte, 1000),
		encodeEtcdRecord("/registry/pods/metallb/speaker", onHost),
		encodeTombstone("/registry/pods/default/fills-its-page"),
		binary.LittleEndian.AppendUint64(nil, 2<<3), // the next page's number looks like the tag after a key
		encodeEtcdRecord("/registry/pods/kube-system/etcd-cp1.example.com", onHost),
		encodeEtcdRecord("/registry/pods/default/web", encodePodSpec(10_000, 0)),
		encodeEtcdRecord("/registry/podtemplates/default/template", onHost),
		encodeEtcdRecord("/registry/cronjobs/default/night", encodeField(2, encodeField(5, encodeField(2, encodeField(6, onHost))))),
		cutOff[:len(cutOff)-1])

	got, err := findHostNetworkPods(bytes.NewReader(snapshot))
	if want := []string{"default/night", "kube-system/etcd-cp1.example.com", "metallb/speaker"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q (%v), want %q", got, err, want)
	}
}

// The result does not depend on where the records lie in the pages of a real database.
func TestFindHostNetworkPodsInDatabases(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		db := etcdtest.Open(t, false)
		var want []string
		for revision := range 200 {
			name := fmt.Sprintf("default/pod-%03d", revision)
			record := encodeTombstone("/registry/pods/" + name)
			if random.IntN(3) > 0 {
				hostNetwork := byte(random.IntN(2))
				record = encodeEtcdRecord("/registry/pods/"+name, encodePodSpec(random.IntN(600), hostNetwork))
				if hostNetwork == 1 {
					want = append(want, name)
				}
			}
			put := func(tx *bbolt.Tx) error { return tx.Bucket([]byte("key")).Put(etcdtest.Key(revision), record) }
			if err := db.Update(put); err != nil {
				t.Fatal(err)
			}
		}
		got, err := findHostNetworkPods(bytes.NewReader(etcdtest.Snapshot(t, db)))
		if err != nil || !slices.Equal(got, want) {
			t.Fatalf("seed %d: got %q (%v), want %q", seed, got, err, want)
		}
	}
}
