package installer

import (
	"bytes"
	"encoding/hex"
	"slices"
	"strings"

	"muster/internal/spec"
)

// handoverNoteOffsetFromEnd locates the handover note: a sector that records for which node a disk was given to an
// OS's native installer. The disk GUID cannot record this, because such an OS replaces the GUID at its first boot. The
// note survives mkfs, so on its own it does not prove an installation.
const handoverNoteOffsetFromEnd = 64 * mib

// newHandoverPlan returns a plan that prepares a disk for the OS's native installer. That installer then overwrites
// inProgressMarker with its partition table.
func newHandoverPlan(j Job, d Disk) *WritePlan {
	p := newPlanWithMarker(inProgressMarker, d.Size, mib)
	note := strings.Join([]string{"begun", j.Cluster, j.Node, j.requestID()}, " ")
	p.addData(d.Size-handoverNoteOffsetFromEnd, padToMultiple([]byte(note), int(d.sectorSize)))
	p.isHandover = true
	return p
}

func (j Job) requestID() string { return hex.EncodeToString(j.diskGUID()[8:]) }

// parseHandoverNote returns the reinstall request ID in the disk's handover note, if the note is for this node. Notes
// from gen's first release have no request ID, and may begin with "written".
func (j Job) parseHandoverNote(d Disk) (request string, found bool) {
	words := strings.Fields(string(bytes.TrimRight(d.handoverNote, "\x00")))
	if len(words) < 3 || (words[0] != "begun" && words[0] != "written") || words[1] != j.Cluster || words[2] != j.Node {
		return "", false
	}
	return strings.Join(words[3:], " "), true
}

// detectHandoverInstallation is detectInstallation for an OS with a native installer. The disk must have both the
// handover note and the partitions of that OS.
func (j Job) detectHandoverInstallation(d Disk) (node, request bool) {
	id, found := j.parseHandoverNote(d)
	hasLabel := func(label string) bool { return slices.Contains(d.contentTags, "LABEL="+label) }
	node = found && d.signature == "gpt" && slices.ContainsFunc(j.Labels, hasLabel)
	return node, node && id == j.requestID()
}

// normalizeDisks returns a copy of the reported disks with two adjustments.
//
// It adds inProgressMarker to a disk on which gen's first release was interrupted, because that release wrote only the
// handover note. The job must also show an unfinished installation, and the disk must have no signature.
//
// It removes the tags of a preserved data partition, because mounting that partition should not prevent writing the
// rest of the disk.
func (j Job) normalizeDisks(disks []Disk) []Disk {
	disks = slices.Clone(disks)
	for i, d := range disks {
		if _, found := d.findPartition(spec.DataPartition); found && j.RootSize > 0 {
			disks[i].contentTags = withoutDataPartitionTags(d.contentTags)
		}
		request, found := j.parseHandoverNote(d)
		if found && request == "" && bytes.HasPrefix(d.handoverNote, []byte("begun ")) && j.InstallStarted &&
			j.KnownDisk == (DiskIdentity{}) &&
			d.signature == "" {
			disks[i].head = inProgressMarker
		}
	}
	return disks
}
