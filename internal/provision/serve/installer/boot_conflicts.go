package installer

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"uuid"

	"muster/internal/base/pick"
)

// seedLabel is the file system label by which cloud-init finds a seed ISO, in upper or lower case. It is also the name
// of the seed partition.
const seedLabel = "cidata"

// describeBootConflict describes content on a disk that the machine could mistake for part of the new installation. It
// returns "" if there is none.
func (j Job) describeBootConflict(d Disk) string {
	switch {
	case j.isInstalledOn(d), j.Image != nil && j.Image.sharesPartitionGUIDs(d):
		return "an earlier installation"
	case d.hasSeed():
		return "an earlier installation or a seed ISO (" + seedLabel + ")"
	case j.RootSize > 0 && d.hasDataPartition():
		return "the data partition of an earlier installation"
	}
	for _, name := range j.bootFileSystemTags() {
		if slices.Contains(d.contentTags, name) {
			return "a file system with " + sanitizeLine(name, 100)
		}
	}
	return ""
}

// bootFileSystemTags returns the labels and UUIDs by which the OS may look up its file systems at boot.
func (j Job) bootFileSystemTags() (names []string) {
	if j.Image != nil {
		return j.Image.fileSystemTags
	}
	for _, label := range j.Labels {
		names = append(names, "LABEL="+label)
	}
	return names
}

func (d Disk) hasSeed() bool {
	return slices.ContainsFunc(d.contentTags, func(name string) bool { return strings.EqualFold(name, "LABEL="+seedLabel) }) ||
		slices.ContainsFunc(parsePartitions(d.head), func(p partition) bool { return p.name == seedLabel })
}

// sharesPartitionGUIDs reports whether a disk holds a copy of the image. The kernel finds its root file system by IDs,
// which would be the same on both disks.
func (i *Image) sharesPartitionGUIDs(d Disk) bool {
	return slices.ContainsFunc(parsePartitions(d.head), func(theirs partition) bool {
		return slices.ContainsFunc(parsePartitions(i.head), func(ours partition) bool { return ours.guid == theirs.guid })
	})
}

// checkBootConflicts refuses a disk if another disk holds an OS, or part of one, that the machine could boot instead.
func (j Job) checkBootConflicts(d Disk, all []Disk) *Refusal {
	rivals := pick.Where(all, func(other Disk) bool { return other.Device != d.Device && j.describeBootConflict(other) != "" })
	if len(rivals) == 0 {
		return nil
	}
	rival := rivals[0]
	fix := "take it out, or remove or relabel that from a live system"
	// Suggest installing on the conflicting disk only if that leaves no other conflict, and the spec does not mount
	// that disk.
	if len(rivals) == 1 && j.describeBootConflict(d) == "" && !rival.removable && !rival.shared && j.findMountOnDisk(rival, all) == "" {
		fix = "take it out, or " + j.nameAndEraseHint(rival)
	}
	return newRefusal(fix, "%s has %s, which the machine could start in place of the one on %s", rival, j.describeBootConflict(rival),
		d.Device)
}

// superblockLayouts gives the offsets of each file system's label and UUID. Source: libblkid's superblocks in
// util-linux 2.38.
var superblockLayouts = []struct {
	magic                               string
	magicAt, labelAt, labelSize, uuidAt int64
}{
	{"\x53\xef", 0x438, 0x478, 16, 0x468},        // ext2 to ext4
	{"XFSB", 0, 108, 12, 32},                     // XFS
	{"_BHRfS_M", 0x10040, 0x1012b, 256, 0x10020}, // Btrfs
}

// readFileSystemTags returns the label and UUID of a partition's file system. It ignores an ESP, because firmware
// finds the ESP by its partition, and all OSes use the same few ESP labels.
func readFileSystemTags(partition io.ReaderAt) (names []string) {
	start := make([]byte, 0x11000)
	_, _ = partition.ReadAt(start, 0) // the partition may be shorter, and readBody reports read errors
	for _, s := range superblockLayouts {
		if !bytes.HasPrefix(start[s.magicAt:], []byte(s.magic)) {
			continue
		}
		names = append(names, "UUID="+uuid.UUID(start[s.uuidAt:]).String())
		label, _, _ := bytes.Cut(start[s.labelAt:][:s.labelSize], []byte{0})
		if len(label) > 0 {
			names = append(names, "LABEL="+string(label))
		}
	}
	return names
}
