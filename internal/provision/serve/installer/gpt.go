package installer

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"unicode/utf16"
)

// The partition table is that of the UEFI specification 2.10, chapter 5.
const (
	sector    = 512
	mib       = 1 << 20
	entrySize = 128
	// backupSectors is what a usual table takes at the end of its disk.
	backupSectors = 33

	// Places in the header.
	atHeaderSize, atHeaderCRC, atOwnLBA, atOtherLBA, atLastLBA, atDiskGUID = 12, 16, 24, 32, 48, 56
	atEntriesLBA, atEntryCount, atEntrySize, atEntriesCRC, headerSize      = 72, 80, 84, 88, 92

	espType   = "\x28\x73\x2a\xc1\x1f\xf8\xd2\x11\xba\x4b\x00\xa0\xc9\x3e\xc9\x3b"
	linuxType = "\xaf\x3d\xc6\x0f\x83\x84\x72\x47\x8e\x79\x3d\x69\xd8\x47\x7d\xe4"
)

var le = binary.LittleEndian

// table is a GPT. Its slices point into the bytes that it was read from.
type table struct{ header, entries []byte }

type partition struct {
	number      int
	kind, guid  string
	first, last uint64
	name        string
}

// readTable finds the table in the first bytes of a disk, with as many entries as these hold.
func readTable(head []byte) (t table, found bool) {
	if len(head) < 2*sector || string(head[sector-2:sector+8]) != "\x55\xaaEFI PART" {
		return table{}, false
	}
	t.header = head[sector : 2*sector]
	lba, size := le.Uint64(t.header[atEntriesLBA:]), uint64(le.Uint32(t.header[atEntryCount:]))*entrySize
	if le.Uint32(t.header[atEntrySize:]) == entrySize && lba >= 2 && lba < uint64(len(head))/sector {
		t.entries = head[lba*sector : min(lba*sector+size, uint64(len(head)))]
	}
	return t, true
}

func (t table) partitions() (all []partition) {
	for i := range len(t.entries) / entrySize {
		if e := t.entries[i*entrySize:]; !isZero(e[:16]) {
			all = append(all, partition{i + 1, string(e[:16]), string(e[16:32]), le.Uint64(e[32:]), le.Uint64(e[40:]),
				narrow(e[56:entrySize])})
		}
	}
	return all
}

func (t table) esp() (partition, bool) {
	for _, p := range t.partitions() {
		if p.kind == espType {
			return p, true
		}
	}
	return partition{}, false
}

// freeEntry returns nil if the table is full.
func (t table) freeEntry() []byte {
	for entry := range slices.Chunk(t.entries, entrySize) {
		if isZero(entry[:16]) {
			return entry
		}
	}
	return nil
}

// fitTable returns an image's first MiB as a disk of that size needs it, with more partitions, and the
// last MiB of that disk, which ends with the backup table.
func fitTable(imageHead []byte, diskSize int64, diskGUID []byte, added ...partition) (head, tail []byte) {
	head, tail = bytes.Clone(imageHead), make([]byte, mib)
	t, _ := readTable(head)
	last := uint64(diskSize/sector - 1)
	entrySectors := (len(t.entries) + sector - 1) / sector
	for _, p := range added {
		entry := le.AppendUint64(le.AppendUint64([]byte(p.kind+p.guid), p.first), p.last)
		entry = append(le.AppendUint64(entry, 0), wide(p.name)...)
		copy(t.freeEntry(), append(entry, make([]byte, entrySize)...))
	}
	copy(t.header[atDiskGUID:], diskGUID)
	le.PutUint64(t.header[atLastLBA:], last-uint64(entrySectors)-1)
	le.PutUint32(t.header[atEntriesCRC:], crc32.ChecksumIEEE(t.entries))
	seal(t.header, 1, last)

	backup := tail[mib-sector:]
	copy(backup, t.header)
	copy(tail[mib-(entrySectors+1)*sector:], t.entries)
	le.PutUint64(backup[atEntriesLBA:], last-uint64(entrySectors))
	seal(backup, last, 1)

	// A protective MBR covers the whole disk, as far as it can count. A hybrid one has more records, and stays.
	if records := head[atRecords : sector-2]; records[4] == 0xee && isZero(records[recordSize:]) {
		le.PutUint32(records[12:], uint32(min(last, 1<<32-1)))
	}
	return head, tail
}

func seal(header []byte, own, other uint64) {
	le.PutUint32(header[atHeaderSize:], headerSize)
	le.PutUint64(header[atOwnLBA:], own)
	le.PutUint64(header[atOtherLBA:], other)
	le.PutUint32(header[atHeaderCRC:], 0)
	le.PutUint32(header[atHeaderCRC:], crc32.ChecksumIEEE(header[:headerSize]))
}

// wide returns a text as UEFI has it: in UTF-16, with a zero at its end.
func wide(text string) (out []byte) {
	for _, unit := range utf16.Encode([]rune(text + "\x00")) {
		out = le.AppendUint16(out, unit)
	}
	return out
}

// narrow reads what wide has written.
func narrow(data []byte) string {
	var units []uint16
	for unit := range slices.Chunk(data, 2) {
		units = append(units, le.Uint16(unit))
	}
	text, _, _ := strings.Cut(string(utf16.Decode(units)), "\x00")
	return text
}

// guidText returns a GUID of a GPT as programs print it.
func guidText(guid []byte) string {
	return fmt.Sprintf("%08x-%04x-%04x-%x-%x", le.Uint32(guid), le.Uint16(guid[4:]), le.Uint16(guid[6:]), guid[8:10], guid[10:16])
}

func isZero(data []byte) bool { return bytes.Count(data, []byte{0}) == len(data) }
