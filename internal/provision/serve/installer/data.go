package installer

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"muster/internal/spec"
)

// keepDataMarker is written instead of inProgressMarker to a disk whose data partition is preserved. It overwrites
// only the MBR and the GPT header; the rest of the first block holds the entries of the new table. So the disk always
// records where its data is, and earlier releases do not mistake it for blank. Future releases must also recognize
// this marker.
var keepDataMarker = padToMultiple([]byte("Muster is writing the system of this disk. Its partition muster-data has data.\n"), 2*sectorSize)

func (p partition) start() int64 { return int64(p.first) * sectorSize }
func (p partition) end() int64   { return int64(p.last+1) * sectorSize }

// partitionEntries returns the GPT entries in the disk's first block. It does not need the GPT header, which may be
// overwritten by keepDataMarker, or erased by a user to force a network boot.
func (d Disk) partitionEntries() []partition {
	return gptTable{entries: d.head[min(len(d.head), len(keepDataMarker)):]}.partitions()
}

func (d Disk) findPartition(name string) (partition, bool) {
	for _, p := range d.partitionEntries() {
		if p.name == name {
			return p, true
		}
	}
	return partition{}, false
}

func (d Disk) hasDataPartition() bool {
	_, found := d.findPartition(spec.DataPartition)
	return found || slices.Contains(d.contentTags, "PARTLABEL="+spec.DataPartition)
}

// hasOnlyBackupTable reports whether the primary GPT is damaged. blkid then reads the backup GPT, and the kernel finds
// no partitions. A checksum mismatch alone is no proof, because the table may have entries beyond the first block.
func (d Disk) hasOnlyBackupTable() bool {
	if d.signature != "gpt" || d.sectorSize != sectorSize || slices.ContainsFunc(d.contentTags, isPartUUIDTag) {
		return false
	}
	t, found := parseGPT(d.head)
	if !found {
		return true
	}
	entries := make([]byte, min(int64(le.Uint32(t.header[entryCountOffset:]))*gptEntrySize, mib))
	copy(entries, t.entries)
	return crc32.ChecksumIEEE(entries) != le.Uint32(t.header[entriesCRCOffset:])
}

func isPartUUIDTag(name string) bool { return strings.HasPrefix(name, "PARTUUID=") }

// osAreaSize returns the size of the disk area for the OS, which is also the offset of the data partition. The seed
// ISO is inside this area, so the offset depends on neither the image nor the seed ISO.
func (j Job) osAreaSize() int64 { return j.RootSize / mib * mib }

// dataPartition returns the existing or planned data partition, and whether its contents must be preserved.
func (j Job) dataPartition(d Disk) (_ partition, kept bool) {
	if p, found := d.findPartition(spec.DataPartition); found {
		return p, true
	}
	guid := sha256.Sum256(j.seedGUID())
	p := partition{kind: linuxTypeGUID, guid: string(guid[:16]), name: spec.DataPartition,
		first: uint64(j.osAreaSize() / sectorSize), last: uint64((d.Size/mib*mib-tailWipeSize)/sectorSize - 1)}
	// A disk with data but no partition table may still hold a data partition, so preserve that area.
	return p, !d.isFree() && (d.signature == "" || d.signature == "PMBR")
}

// withoutDataPartitionTags returns a disk's content tags, minus the tags of its data partition. It relies on blkid
// printing a partition's PARTLABEL and PARTUUID after the tags of the partition's contents.
func withoutDataPartitionTags(holds []string) []string {
	last := slices.Index(holds, "PARTLABEL="+spec.DataPartition) + 1
	if last == 0 || last == len(holds) || !isPartUUIDTag(holds[last]) {
		return holds
	}
	first := last
	for first > 0 && !isPartUUIDTag(holds[first-1]) {
		first--
	}
	return slices.Concat(holds[:first], holds[last+1:])
}

// checkDataPartition refuses a disk whose data partition the installation would move or erase, regardless of who
// installed the disk.
func (j Job) checkDataPartition(d Disk) *Refusal {
	const repair = "repair the disk or its table from a live system"
	data, found := d.findPartition(spec.DataPartition)
	switch {
	case !found && (d.hasDataPartition() || (j.RootSize > 0 && len(d.head) < blockSize && !d.isFree())):
		return newRefusal(repair, "the partition table of %s cannot be read, so %s cannot be kept", d, spec.DataPartition)
	case !found && j.RootSize > 0 && d.hasOnlyBackupTable():
		return newRefusal("restore it from its backup: run sfdisk --relocate gpt-bak-std "+d.Name()+" in a live system",
			"the partition table of %s is damaged, and may have had %s", d, spec.DataPartition)
	case found && (data.first > data.last || data.last >= uint64(d.Size/sectorSize-gptBackupSectors)):
		return newRefusal(repair, "%s does not fit on %s", spec.DataPartition, d)
	case found && data.start() != j.osAreaSize():
		fix := fmt.Sprintf("write rootSize: %s to keep it; or, only if its data may be lost, run %s on the machine or in a live system",
			formatQuantity(data.start()), d.deletePartitionCommand(data))
		return newRefusal(fix, "%s has the partition %s, which this spec would move or erase", d, spec.DataPartition)
	}
	seed, hasSeed := d.findPartition(seedLabel)
	for _, p := range d.partitionEntries() {
		if j.RootSize > 0 && p != data && ((hasSeed && p.first > seed.first) || (found && p.last >= data.first)) {
			return newRefusal("move its data elsewhere, and run "+d.deletePartitionCommand(p),
				"only %s is kept, and partition %d of %s would be lost",
				spec.DataPartition, p.number, d)
		}
	}
	return nil
}

// deletePartitionCommand returns a shell command that deletes a partition's entry from the disk's first block.
func (d Disk) deletePartitionCommand(p partition) string {
	if d.signature == "gpt" {
		return fmt.Sprintf("sfdisk --delete %s %d", d.Name(), p.number)
	}
	return "dd if=/dev/zero bs=1M count=1 of=" + d.Name()
}

func formatQuantity(size int64) string {
	if size%(1<<30) == 0 {
		return fmt.Sprintf("%dGi", size>>30)
	}
	return fmt.Sprintf("%dMi", size/mib)
}

// checkRootSize checks that the image and the disk support the job's RootSize.
func (j Job) checkRootSize(d Disk) *Refusal {
	switch i := j.Image; {
	case j.RootSize == 0:
		return nil
	case !i.hasRoomForExtraPartitions():
		return newRefusal("take another image, or leave rootSize out", "rootSize needs a usual GPT with two free entries, which %s lacks",
			i.name)
	case j.osAreaSize() < j.minDiskSize():
		return newRefusal("write a larger one, with room for packages and container images", "rootSize is too small: %s needs %d MiB",
			i.name, j.minDiskSize()/mib)
	case d.Size < j.osAreaSize()+dataPartitionWipeSize+tailWipeSize:
		return newRefusal("write a smaller one, or "+anotherDiskHint, "rootSize leaves no room for data on %s", d)
	}
	return nil
}

// hasRoomForExtraPartitions reports whether the GPT entries of the seed and data partitions would fit in the first
// block, which is the only part of the table that machines report.
func (i *Image) hasRoomForExtraPartitions() bool {
	t, found := parseGPT(i.head)
	return found && le.Uint64(t.header[entriesLBAOffset:]) == 2 && len(t.entries) < gptBackupSectors*sectorSize &&
		(len(t.partitions())+2)*gptEntrySize <= min(len(t.entries), blockSize-len(keepDataMarker))
}

// hasKeepDataMarker reports whether the disk has an interrupted installation that was preserving the data partition.
func (d Disk) hasKeepDataMarker() bool {
	return bytes.HasPrefix(d.head, keepDataMarker) && d.hasDataPartition()
}

// DescribeErasure describes which part of the disk an installation erases, for use in messages.
func (j Job) DescribeErasure(d Disk) string {
	if d.hasDataPartition() {
		return d.String() + ", apart from its partition " + spec.DataPartition
	}
	if _, kept := j.dataPartition(d); kept && j.RootSize > 0 {
		return fmt.Sprintf("the first %s of %s; the rest may be a lost %s, and is kept, so its mount waits until you repair or zero it",
			formatQuantity(j.osAreaSize()), d, spec.DataPartition)
	}
	return d.String()
}
