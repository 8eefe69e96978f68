package tinyimage

import (
	"maps"
	"slices"
	"testing"
)

// magics are the places and the first bytes of the headers of volumes whose programs the host need not have.
var magics = map[string]struct {
	at   int64
	text string
}{
	"lvm":  {512, "LABELONE\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x20\x00\x00\x00LVM2 001"},
	"ceph": {0, "bluestore block device\n"},
	"raid": {4096, "\xfc\x4e\x2b\xa9\x01"},
	"luks": {0, "LUKS\xba\xbe\x00\x01"},
}

// Decoys returns the kinds of MakeDecoy.
func Decoys() []string { return append(slices.Sorted(maps.Keys(magics)), "ext4") }

// MakeDecoy makes a blank disk look used. blkid does not know all of these, as it does not know a damaged header.
func MakeDecoy(t *testing.T, path, kind string) {
	t.Helper()
	if magic, found := magics[kind]; found {
		Patch(t, path, magic.at, []byte(magic.text))
		return
	}
	Run(t, "mkfs."+kind, "-q", path)
}
