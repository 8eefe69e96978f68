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

// keepingMark takes the place of mark on a disk whose data partition is kept. It replaces only the MBR and the GPT's
// header, and the rest of the block has the entries of the new table. So the disk always says where its data are, and
// earlier releases do not take it for blank. Later releases have to know it too.
var keepingMark = padded([]byte("Muster is writing the system of this disk. Its partition muster-data has data.\n"), 2*sector)

func (p partition) start() int64 { return int64(p.first) * sector }
func (p partition) end() int64   { return int64(p.last+1) * sector }

// entries returns the partitions in the first block. It needs no header, which keepingMark replaces, and which people
// erase to make a machine boot from the network.
func (d Disk) entries() []partition {
	return table{entries: d.head[min(len(d.head), len(keepingMark)):]}.partitions()
}

func (d Disk) entry(name string) (partition, bool) {
	for _, p := range d.entries() {
		if p.name == name {
			return p, true
		}
	}
	return partition{}, false
}

func (d Disk) hasData() bool {
	_, found := d.entry(spec.DataPartition)
	return found || slices.Contains(d.holds, "PARTLABEL="+spec.DataPartition)
}

// hasOnlyBackupTable reports whether the first copy of a GPT is damaged. blkid then reads the backup, and the kernel
// finds no partitions. The checksum alone does not tell, because there may be entries after the first block.
func (d Disk) hasOnlyBackupTable() bool {
	if d.signature != "gpt" || d.sector != sector || slices.ContainsFunc(d.holds, isPartitionID) {
		return false
	}
	t, found := readTable(d.head)
	if !found {
		return true
	}
	entries := make([]byte, min(int64(le.Uint32(t.header[atEntryCount:]))*entrySize, mib))
	copy(entries, t.entries)
	return crc32.ChecksumIEEE(entries) != le.Uint32(t.header[atEntriesCRC:])
}

func isPartitionID(name string) bool { return strings.HasPrefix(name, "PARTUUID=") }

// systemSize is where the data partition starts. The seed is before it, so neither the image nor the seed moves it.
func (j Job) systemSize() int64 { return j.RootSize / mib * mib }

// dataPartition returns the partition after the system's, and whether its contents stay.
func (j Job) dataPartition(d Disk) (_ partition, kept bool) {
	if p, found := d.entry(spec.DataPartition); found {
		return p, true
	}
	guid := sha256.Sum256(j.seedGUID())
	p := partition{kind: linuxType, guid: string(guid[:16]), name: spec.DataPartition,
		first: uint64(j.systemSize() / sector), last: uint64((d.Size/mib*mib-oldSignatures)/sector - 1)}
	return p, !d.free() && (d.signature == "" || d.signature == "PMBR") // only its table may be lost
}

// withoutData returns the names on a disk, apart from those on its data partition. blkid prints a partition's own name
// and UUID after those of its contents.
func withoutData(holds []string) []string {
	last := slices.Index(holds, "PARTLABEL="+spec.DataPartition) + 1
	if last == 0 || last == len(holds) || !isPartitionID(holds[last]) {
		return holds
	}
	first := last
	for first > 0 && !isPartitionID(holds[first-1]) {
		first--
	}
	return slices.Concat(holds[:first], holds[last+1:])
}

// checkData refuses a disk whose data partition would not stay as it is, whoever has installed that disk.
func (j Job) checkData(d Disk) *Refusal {
	const repair = "repair the disk or its table from a live system"
	data, found := d.entry(spec.DataPartition)
	switch {
	case !found && (d.hasData() || (j.RootSize > 0 && len(d.head) < blockSize && !d.free())):
		return refuse(repair, "the partition table of %s cannot be read, so %s cannot be kept", d, spec.DataPartition)
	case !found && j.RootSize > 0 && d.hasOnlyBackupTable():
		return refuse("restore it from its backup: run sfdisk --relocate gpt-bak-std "+d.Name()+" in a live system",
			"the partition table of %s is damaged, and may have had %s", d, spec.DataPartition)
	case found && (data.first > data.last || data.last >= uint64(d.Size/sector-backupSectors)):
		return refuse(repair, "%s does not fit on %s", spec.DataPartition, d)
	case found && data.start() != j.systemSize():
		wayOut := fmt.Sprintf("write rootSize: %s to keep it; or, only if its data may be lost, run %s on the machine or in a live system",
			quantity(data.start()), d.deletion(data))
		return refuse(wayOut, "%s has the partition %s, which this spec would move or erase", d, spec.DataPartition)
	}
	seed, hasSeed := d.entry(seedLabel)
	for _, p := range d.entries() {
		if j.RootSize > 0 && p != data && ((hasSeed && p.first > seed.first) || (found && p.last >= data.first)) {
			return refuse("move its data elsewhere, and run "+d.deletion(p), "only %s is kept, and partition %d of %s would be lost",
				spec.DataPartition, p.number, d)
		}
	}
	return nil
}

// deletion returns a command that takes a partition out of the first block.
func (d Disk) deletion(p partition) string {
	if d.signature == "gpt" {
		return fmt.Sprintf("sfdisk --delete %s %d", d.Name(), p.number)
	}
	return "dd if=/dev/zero bs=1M count=1 of=" + d.Name()
}

func quantity(size int64) string {
	if size%(1<<30) == 0 {
		return fmt.Sprintf("%dGi", size>>30)
	}
	return fmt.Sprintf("%dMi", size/mib)
}

// checkRootSize finds out whether the image and the disk allow the job's RootSize.
func (j Job) checkRootSize(d Disk) *Refusal {
	switch i := j.Image; {
	case j.RootSize == 0:
		return nil
	case !i.hasRoomForData():
		return refuse("take another image, or leave rootSize out", "rootSize needs a usual GPT with two free entries, which %s lacks",
			i.name)
	case j.systemSize() < j.room():
		return refuse("write a larger one, with room for packages and container images", "rootSize is too small: %s needs %d MiB",
			i.name, j.room()/mib)
	case d.Size < j.systemSize()+blankStart+oldSignatures:
		return refuse("write a smaller one, or "+anotherDisk, "rootSize leaves no room for data on %s", d)
	}
	return nil
}

// hasRoomForData reports whether the entries of the seed and the data would be in the first block, which machines report.
func (i *Image) hasRoomForData() bool {
	t, found := readTable(i.head)
	return found && le.Uint64(t.header[atEntriesLBA:]) == 2 && len(t.entries) < backupSectors*sector &&
		(len(t.partitions())+2)*entrySize <= min(len(t.entries), blockSize-len(keepingMark))
}

// markedToKeep reports whether an installation that keeps the data partition was cut off.
func (d Disk) markedToKeep() bool { return bytes.HasPrefix(d.head, keepingMark) && d.hasData() }

// ToErase says what an installation on the disk erases.
func (j Job) ToErase(d Disk) string {
	if d.hasData() {
		return d.String() + ", apart from its partition " + spec.DataPartition
	}
	if _, kept := j.dataPartition(d); kept && j.RootSize > 0 {
		return fmt.Sprintf("the first %s of %s; the rest may be a lost %s, and is kept, so its mount waits until you repair or zero it",
			quantity(j.systemSize()), d, spec.DataPartition)
	}
	return d.String()
}
