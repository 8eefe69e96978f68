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

// The GPT layout follows the UEFI specification 2.10, chapter 5.
const (
	sectorSize   = 512
	mib          = 1 << 20
	gptEntrySize = 128
	// gptBackupSectors is the size of a standard backup GPT at the end of a disk.
	gptBackupSectors = 33

	// Byte offsets of the fields in the GPT header.
	headerSizeOffset, headerCRCOffset, currentLBAOffset, alternateLBAOffset, lastUsableLBAOffset, diskGUIDOffset = 12, 16, 24, 32, 48, 56
	entriesLBAOffset, entryCountOffset, entrySizeOffset, entriesCRCOffset, gptHeaderSize                         = 72, 80, 84, 88, 92

	espTypeGUID   = "\x28\x73\x2a\xc1\x1f\xf8\xd2\x11\xba\x4b\x00\xa0\xc9\x3e\xc9\x3b"
	linuxTypeGUID = "\xaf\x3d\xc6\x0f\x83\x84\x72\x47\x8e\x79\x3d\x69\xd8\x47\x7d\xe4"
)

var le = binary.LittleEndian

// gptTable is a GUID partition table. Its slices alias the buffer that it was parsed from.
type gptTable struct{ header, entries []byte }

type partition struct {
	number      int
	kind, guid  string
	first, last uint64
	name        string
}

// parseGPT parses the GPT in the first bytes of a disk. It returns only the entries that lie within head.
func parseGPT(head []byte) (t gptTable, found bool) {
	if len(head) < 2*sectorSize || string(head[sectorSize-2:sectorSize+8]) != "\x55\xaaEFI PART" {
		return gptTable{}, false
	}
	t.header = head[sectorSize : 2*sectorSize]
	lba, size := le.Uint64(t.header[entriesLBAOffset:]), uint64(le.Uint32(t.header[entryCountOffset:]))*gptEntrySize
	if le.Uint32(t.header[entrySizeOffset:]) == gptEntrySize && lba >= 2 && lba < uint64(len(head))/sectorSize {
		t.entries = head[lba*sectorSize : min(lba*sectorSize+size, uint64(len(head)))]
	}
	return t, true
}

func (t gptTable) partitions() (all []partition) {
	for i := range len(t.entries) / gptEntrySize {
		if e := t.entries[i*gptEntrySize:]; !isZero(e[:16]) {
			all = append(all, partition{i + 1, string(e[:16]), string(e[16:32]), le.Uint64(e[32:]), le.Uint64(e[40:]),
				decodeUTF16(e[56:gptEntrySize])})
		}
	}
	return all
}

func (t gptTable) findESP() (partition, bool) {
	for _, p := range t.partitions() {
		if p.kind == espTypeGUID {
			return p, true
		}
	}
	return partition{}, false
}

// freeEntry returns the first unused partition entry, or nil if the table is full.
func (t gptTable) freeEntry() []byte {
	for entry := range slices.Chunk(t.entries, gptEntrySize) {
		if isZero(entry[:16]) {
			return entry
		}
	}
	return nil
}

// resizeGPT adapts an image's GPT to a disk of the given size, and adds partitions. It returns the disk's first MiB,
// and its last MiB, which ends with the backup GPT.
func resizeGPT(imageHead []byte, diskSize int64, diskGUID []byte, added ...partition) (head, tail []byte) {
	head, tail = bytes.Clone(imageHead), make([]byte, mib)
	t, _ := parseGPT(head)
	last := uint64(diskSize/sectorSize - 1)
	entrySectors := (len(t.entries) + sectorSize - 1) / sectorSize
	for _, p := range added {
		entry := le.AppendUint64(le.AppendUint64([]byte(p.kind+p.guid), p.first), p.last)
		entry = append(le.AppendUint64(entry, 0), encodeUTF16(p.name)...)
		copy(t.freeEntry(), append(entry, make([]byte, gptEntrySize)...))
	}
	copy(t.header[diskGUIDOffset:], diskGUID)
	le.PutUint64(t.header[lastUsableLBAOffset:], last-uint64(entrySectors)-1)
	le.PutUint32(t.header[entriesCRCOffset:], crc32.ChecksumIEEE(t.entries))
	finalizeGPTHeader(t.header, 1, last)

	backup := tail[mib-sectorSize:]
	copy(backup, t.header)
	copy(tail[mib-(entrySectors+1)*sectorSize:], t.entries)
	le.PutUint64(backup[entriesLBAOffset:], last-uint64(entrySectors))
	finalizeGPTHeader(backup, last, 1)

	// Extend a protective MBR over the whole disk, up to the 32-bit limit. A hybrid MBR has further records, and is
	// left unchanged.
	if records := head[mbrRecordsOffset : sectorSize-2]; records[4] == 0xee && isZero(records[mbrRecordSize:]) {
		le.PutUint32(records[12:], uint32(min(last, 1<<32-1)))
	}
	return head, tail
}

func finalizeGPTHeader(header []byte, own, other uint64) {
	le.PutUint32(header[headerSizeOffset:], gptHeaderSize)
	le.PutUint64(header[currentLBAOffset:], own)
	le.PutUint64(header[alternateLBAOffset:], other)
	le.PutUint32(header[headerCRCOffset:], 0)
	le.PutUint32(header[headerCRCOffset:], crc32.ChecksumIEEE(header[:gptHeaderSize]))
}

// encodeUTF16 encodes a UEFI string: little-endian UTF-16 with a terminating NUL.
func encodeUTF16(text string) (out []byte) {
	for _, unit := range utf16.Encode([]rune(text + "\x00")) {
		out = le.AppendUint16(out, unit)
	}
	return out
}

// decodeUTF16 is the inverse of encodeUTF16.
func decodeUTF16(data []byte) string {
	var units []uint16
	for unit := range slices.Chunk(data, 2) {
		units = append(units, le.Uint16(unit))
	}
	text, _, _ := strings.Cut(string(utf16.Decode(units)), "\x00")
	return text
}

// formatGUID formats a binary GPT GUID in the standard text form.
func formatGUID(guid []byte) string {
	return fmt.Sprintf("%08x-%04x-%04x-%x-%x", le.Uint32(guid), le.Uint16(guid[4:]), le.Uint16(guid[6:]), guid[8:10], guid[10:16])
}

func isZero(data []byte) bool { return bytes.Count(data, []byte{0}) == len(data) }
