package installer

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
)

// marked reports whether an installation was cut off on this disk. RAID and ZFS leave the first block as it is, so a
// signature says that the disk has been used since.
func (d Disk) marked() bool {
	return (bytes.Equal(d.head, mark) || d.markedToKeep()) && d.signature == ""
}

// free reports whether writing to the disk loses nothing, provided that checkData agrees.
func (d Disk) free() bool { return d.marked() || (d.content == "blank" && d.signature == "") }

func (d Disk) is(name string) bool { return name == d.Device || slices.Contains(d.Links, name) }

// state completes a sentence about the disk.
func (d Disk) state() string {
	switch {
	case d.markedToKeep():
		return "has an unfinished system, and data that are kept"
	case d.free():
		return "is blank"
	case d.signature != "":
		return "is not blank: it has " + d.signature
	case d.content == "unreadable":
		return "cannot be read at " + d.at + " MiB"
	}
	return "is not blank: it has data without a signature at " + d.at + " MiB"
}

// isOn reports whether a disk has a whole installation of the node, and whether the job's request has made it.
func (j Job) isOn(d Disk) (node, request bool) {
	if node, request = j.isNotedOn(d); node {
		return node, request
	}
	return bytes.HasPrefix(d.guid(), j.diskGUID()[:8]), bytes.Equal(d.guid(), j.diskGUID())
}

func (j Job) hasNode(d Disk) bool {
	node, _ := j.isOn(d)
	return node
}

// HasSystemOf reports whether a disk has a whole installation of that node of the job's cluster.
func (j Job) HasSystemOf(node string, d Disk) bool {
	j.Node = node
	return j.hasNode(d)
}

func filter(disks []Disk, keep func(Disk) bool) []Disk {
	return slices.DeleteFunc(slices.Clone(disks), func(d Disk) bool { return !keep(d) })
}

// condition is state, with what keeps the disk from being a fixed one.
func (d Disk) condition() string {
	text := d.state()
	if d.removable {
		text += ", and is removable"
	}
	if d.shared {
		text += ", and is in a storage network"
	}
	return text
}

// list names disks as the spec can.
func list(disks []Disk) string {
	var all []string
	for _, d := range disks {
		all = append(all, d.Name()+strings.TrimPrefix(d.String(), d.Device)+" "+d.condition())
	}
	return strings.Join(all, "; ")
}

// choose finds the disk that the spec means, or the only one that is left. That alone allows no erasing: see isMeant.
func (j Job) choose(disks []Disk) (Disk, *Refusal) {
	nameOne := "write one of them as disk of " + j.Node + " in the spec"
	if len(disks) == 0 {
		return Disk{}, refuse("connect one; set a controller to AHCI, or make a volume on it", "the installer finds no disk")
	}
	if j.Disk != "" {
		named := filter(disks, func(d Disk) bool { return d.is(j.Disk) })
		switch {
		case len(named) == 0:
			return Disk{}, refuse(nameOne, "there is no disk %s: %s", j.Disk, list(disks))
		case len(named) > 1:
			return Disk{}, refuse("write its name below /dev/disk/by-path as disk", "several disks are %s: %s", j.Disk, list(named))
		}
		return named[0], nil
	}
	// If a mount names the node's own disk, the refusal is about that mount, and no other disk takes its place.
	if own := filter(disks, j.hasNode); len(own) == 1 && j.mountOf(own[0], disks) != "" {
		return own[0], nil
	}
	unmounted := filter(disks, func(d Disk) bool { return j.mountOf(d, disks) == "" })
	fixed := filter(unmounted, func(d Disk) bool { return !d.removable && !d.shared && !d.protected })
	if j.selects() {
		return j.chooseBySelectors(fixed, disks)
	}
	known := func(d Disk) bool { return j.isKnown(d, disks) }
	for _, keep := range []func(Disk) bool{j.hasNode, Disk.marked, Disk.free, known} {
		candidates := filter(fixed, keep)
		if len(candidates) == 1 {
			return candidates[0], nil
		}
		if len(candidates) > 1 {
			return Disk{}, refuse(nameOne, "several disks could take the system: %s", list(candidates))
		}
	}
	switch {
	case len(fixed) == 1:
		return fixed[0], nil
	case len(unmounted) == 0:
		return Disk{}, refuse("connect a disk for the system, or correct system.mounts, the mount units, fstab or crypttab",
			"the spec mounts every disk: %s", list(disks))
	case !slices.ContainsFunc(unmounted, Disk.free):
		nameOne += ", and erase it with " + j.reinstall()
	}
	return Disk{}, refuse(nameOne, "no fixed disk is blank and free of mounts: %s", list(unmounted))
}

// lastingName matches the names that mean the same disk at every boot.
var lastingName = regexp.MustCompile(`^/dev/disk/by-(id|path|uuid|label)/`)

// isMeant reports whether there is proof that a request to reinstall means this disk. To be the only disk is none, and
// neither is a kernel's name: when the system's disk has died, a data disk has both.
func (j Job) isMeant(d Disk, all []Disk) bool {
	switch {
	case lastingName.MatchString(j.Disk) && !j.isNewInItsSlot(d, all):
		return true
	case j.hasNode(d):
		// The disk's GUID stays when people replace all partitions. They may also have removed only the seed.
		return j.hasRemains(d) || d.hasESP()
	case j.Installed || j.Begun:
		// The serial stays when the system's disk becomes a data disk.
		return j.isKnown(d, all) && j.hasRemains(d)
	}
	return j.isKnown(d, all)
}

// isNewInItsSlot reports whether the spec names a port, in which another disk has taken the place of the system's. People
// can name that disk by its ID.
func (j Job) isNewInItsSlot(d Disk, all []Disk) bool {
	replaced := (j.Installed || j.Begun) && j.Known != (Identity{}) && d.Identity() != j.Known
	return replaced && linkByPath.MatchString(j.Disk) && isUnique(d, all) && linkByID.MatchString(d.Name())
}

// hasRemains reports whether a disk has a seed, or a file system by which the node's system boots.
func (j Job) hasRemains(d Disk) bool {
	if j.Image == nil && len(j.Labels) == 0 { // the profile tells no more about its system
		return d.signature == "gpt"
	}
	return d.hasSeed() || slices.ContainsFunc(j.bootNames(), func(name string) bool { return slices.Contains(d.holds, name) })
}

func (d Disk) hasESP() bool {
	return slices.ContainsFunc(partitionsOf(d.head), func(p partition) bool { return p.kind == espType })
}

func (j Job) isKnown(d Disk, all []Disk) bool { return d.Identity() == j.Known && isUnique(d, all) }

// isUnique reports whether a disk has an identity, and no other has the same.
func isUnique(d Disk, all []Disk) bool {
	return d.Serial != "" && len(filter(all, func(other Disk) bool { return other.Identity() == d.Identity() })) == 1
}

func (j Job) adviseErasing(d Disk) *Refusal {
	return refuse(j.reinstall()+" erases "+j.ToErase(d), "%s %s", d, d.state())
}

// demandName refuses a disk with data that may be anybody's.
func (j Job) demandName(d Disk) *Refusal {
	wayOut := "connect a blank disk; or, only if the data on this one may be lost, " + j.nameAndErase(d)
	return refuse(wayOut, "%s %s, and nothing shows that it is the system disk of %s", d, d.state(), j.Node)
}

func (j Job) nameAndErase(d Disk) string {
	if !lastingName.MatchString(d.Name()) {
		return "fill it with zeros from a live system, because it has no name below /dev/disk"
	}
	return "write disk: " + d.Name() + " and erase it with " + j.reinstall()
}
