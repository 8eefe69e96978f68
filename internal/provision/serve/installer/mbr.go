package installer

import (
	"bytes"
	"slices"
)

// The MBR layout. Images of older OSes, such as CentOS 7, have no GPT, and boot only with BIOS.
const (
	mbrSignatureOffset, mbrRecordsOffset, mbrRecordSize = 440, 446, 16
	// maxMBRDiskSize is the number of bytes that an MBR can address.
	maxMBRDiskSize = 1 << 32 * sectorSize
	// mbrTrailerMagic starts the trailer that gen writes to the last sector of an MBR disk. The trailer also holds the
	// disk GUID, which an MBR cannot store, and the seed partition's start sector. Future releases must also recognize
	// this trailer.
	mbrTrailerMagic = "Muster wrote this disk.\n"
)

// parsePartitions returns the partitions of a GPT or an MBR.
func parsePartitions(head []byte) (all []partition) {
	t, found := parseGPT(head)
	if found || len(head) < sectorSize || string(head[sectorSize-2:sectorSize]) != "\x55\xaa" {
		return t.partitions()
	}
	for n := range 4 {
		record := head[mbrRecordsOffset+n*mbrRecordSize:]
		first := uint64(le.Uint32(record[8:]))
		if record[4] != 0 {
			all = append(all, partition{n + 1, string(record[4:5]), string(head[mbrSignatureOffset:][:4]), first,
				first + uint64(le.Uint32(record[12:])) - 1, ""})
		}
	}
	return all
}

// findFreeMBRRecord returns the first unused partition record, or nil if the MBR is full or is a protective MBR.
func findFreeMBRRecord(head []byte) (free []byte) {
	for record := range slices.Chunk(head[mbrRecordsOffset:sectorSize-2], mbrRecordSize) {
		if record[4] == 0xee {
			return nil
		} else if record[4] == 0 && free == nil {
			free = record
		}
	}
	return free
}

// addSeedToMBR is the counterpart of resizeGPT for an image without a GPT. It adds the seed partition and the trailer.
func addSeedToMBR(imageHead, diskGUID []byte, seed partition) (head, tail []byte) {
	const linuxByLBA = "\x00\xfe\xff\xff\x83\xfe\xff\xff"
	head, tail = bytes.Clone(imageHead), make([]byte, mib)
	copy(findFreeMBRRecord(head), le.AppendUint32(le.AppendUint32([]byte(linuxByLBA), uint32(seed.first)), uint32(seed.last-seed.first+1)))
	copy(tail[mib-sectorSize:], le.AppendUint64(append([]byte(mbrTrailerMagic), diskGUID...), seed.first))
	return head, tail
}

// guid returns the disk GUID from the GPT, or from the trailer of an MBR disk. The trailer is valid only while the MBR
// still lists the seed partition.
func (d Disk) guid() []byte {
	if t, found := parseGPT(d.head); found {
		return t.header[diskGUIDOffset:][:16]
	}
	if rest, found := bytes.CutPrefix(d.tail, []byte(mbrTrailerMagic)); found && len(rest) >= 24 &&
		slices.ContainsFunc(parsePartitions(d.head), func(p partition) bool { return p.first == le.Uint64(rest[16:]) }) {
		return rest[:16]
	}
	return nil
}
