package installer

import (
	"bytes"
	"encoding/hex"
	"slices"
	"strings"

	"muster/internal/spec"
)

// handoverNoteOffsetFromEnd is the place of the note that says for which node a system's own installer got a disk. Such systems
// replace the disk's GUID at their first boot. The note outlasts mkfs, so alone it proves nothing.
const handoverNoteOffsetFromEnd = 64 * mib

// newHandoverPlan prepares a disk for the system's own installer, which replaces the mark by its partition table.
func newHandoverPlan(j Job, d Disk) *WritePlan {
	p := newPlanWithMarker(inProgressMarker, d.Size, mib)
	note := strings.Join([]string{"begun", j.Cluster, j.Node, j.requestID()}, " ")
	p.addData(d.Size-handoverNoteOffsetFromEnd, padToMultiple([]byte(note), int(d.sectorSize)))
	p.isHandover = true
	return p
}

func (j Job) requestID() string { return hex.EncodeToString(j.diskGUID()[8:]) }

// parseHandoverNote reads a note about this node. Those of the first release have no request, and may begin with "written".
func (j Job) parseHandoverNote(d Disk) (request string, found bool) {
	words := strings.Fields(string(bytes.TrimRight(d.handoverNote, "\x00")))
	if len(words) < 3 || (words[0] != "begun" && words[0] != "written") || words[1] != j.Cluster || words[2] != j.Node {
		return "", false
	}
	return strings.Join(words[3:], " "), true
}

// detectHandoverInstallation is detectInstallation for a system with its own installer. The disk must still have that system's partitions.
func (j Job) detectHandoverInstallation(d Disk) (node, request bool) {
	id, found := j.parseHandoverNote(d)
	hasLabel := func(label string) bool { return slices.Contains(d.contentTags, "LABEL="+label) }
	node = found && d.signature == "gpt" && slices.ContainsFunc(j.Labels, hasLabel)
	return node, node && id == j.requestID()
}

// normalizeDisks gives the mark to a disk on which the first release was cut off, which left only its note. The record has
// to say so too, and marked still demands that the disk has no signature. It also leaves out what is on a data
// partition that is kept, because a mount of that is no reason to spare the rest of the disk.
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
