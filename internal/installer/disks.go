package installer

import (
	"bytes"
	"slices"
	"strings"
)

// marked reports whether an installation was cut off on this disk. RAID and ZFS leave the first block as it is, so a
// signature says that the disk has been used since.
func (d Disk) marked() bool { return bytes.Equal(d.head, mark) && d.signature == "" }

// free reports whether writing to the disk loses nothing.
func (d Disk) free() bool { return d.marked() || d.content == "blank" && d.signature == "" }

func (d Disk) is(name string) bool { return name == d.Device || slices.Contains(d.Links, name) }

// state completes a sentence about the disk.
func (d Disk) state() string {
	switch {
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
	return bytes.HasPrefix(d.guid(), j.diskGUID()[:8]), bytes.Equal(d.guid(), j.diskGUID())
}

func (j Job) hasNode(d Disk) bool { node, _ := j.isOn(d); return node }

// mounts also counts a mount of one of the disk's partitions.
func (j Job) mounts(d Disk) bool {
	return slices.ContainsFunc(j.Mounts, func(device string) bool {
		whole, _, _ := strings.Cut(device, "-part")
		return d.is(whole)
	})
}

func filter(disks []Disk, keep func(Disk) bool) []Disk {
	return slices.DeleteFunc(slices.Clone(disks), func(d Disk) bool { return !keep(d) })
}

// list names disks as the spec can.
func list(disks []Disk) string {
	var all []string
	for _, d := range disks {
		text := d.Name() + strings.TrimPrefix(d.String(), d.Device) + " " + d.state()
		if d.removable {
			text += ", and is removable"
		}
		all = append(all, text)
	}
	return strings.Join(all, "; ")
}

// choose finds the disk that the spec means. checkDisk says whether it may be written.
func (j Job) choose(disks []Disk) (Disk, *Refusal) {
	nameOne := "write one of them as disk of " + j.Node + " in the spec"
	if len(disks) == 0 {
		return Disk{}, refuse("connect one; set a controller to AHCI, or make a volume on it", "the installer finds no disk")
	}
	fixed := filter(disks, func(d Disk) bool { return !d.removable && !d.protected && !j.mounts(d) })
	if j.Disk != "" {
		named := filter(disks, func(d Disk) bool { return d.is(j.Disk) })
		switch {
		case len(named) == 0:
			return Disk{}, refuse(nameOne, "there is no disk %s: %s", j.Disk, list(disks))
		case len(named) > 1:
			return Disk{}, refuse("write its name below /dev/disk/by-path as disk", "several disks are %s: %s", j.Disk, list(named))
		case j.Reinstall != "" && len(disks) > 1 && kernelName.MatchString(j.Disk) && !named[0].free() && !j.hasNode(named[0]):
			return Disk{}, refuse(nameOne, "%s can be another disk at each boot, so it is not erased: %s", j.Disk, list(disks))
		}
		return named[0], nil
	}
	for _, candidates := range [][]Disk{filter(fixed, j.hasNode), filter(fixed, Disk.marked), filter(fixed, Disk.free)} {
		if len(candidates) == 1 {
			return candidates[0], nil
		} else if len(candidates) > 1 {
			return Disk{}, refuse(nameOne, "several disks could take the system: %s", list(candidates))
		}
	}
	// A mount by another name, such as a label, may mean any disk that has data.
	if len(fixed) == 1 && (j.Reinstall == "" || len(j.Mounts) == len(filter(disks, j.mounts))) {
		return fixed[0], nil
	}
	if j.Reinstall == "" && !slices.ContainsFunc(disks, Disk.free) {
		nameOne += ", and erase it with " + j.reinstall()
	}
	return Disk{}, refuse(nameOne, "no fixed disk is blank and free of mounts: %s", list(disks))
}

// checkDisk asks last whether the disk is blank, so that nobody gives data up for a disk that cannot be used.
func (j Job) checkDisk(d Disk, all []Disk) *Refusal {
	const another = "name another disk in the spec"
	i := j.Image
	switch {
	case d.protected:
		return refuse(another, "%s is write-protected", d)
	case d.sector != sector:
		return refuse(another+", or format this one with sectors of 512 bytes (nvme format, sg_format)",
			"%s has sectors of %d bytes, and %s boots only with 512", d, d.sector, i.name)
	case d.Size < j.room():
		return refuse(another, "%s is too small: %s needs %d MiB", d, i.name, j.room()/mib)
	case i.drivers.lack(d.driver):
		return refuse(fullKernel+", or "+another, "%s lacks the driver %s, which %s needs", i.name, d.driver, d)
	}
	for _, other := range all {
		if other.Device != d.Device && (j.hasNode(other) || i.sharesPartitions(other)) {
			return refuse("take it out, or write disk: "+other.Name()+" and erase it with "+j.reinstall(),
				"%s has an earlier installation, which the machine could start in place of the one on %s", other, d.Device)
		}
	}
	if !d.free() && j.Reinstall == "" {
		return refuse(j.reinstall()+" erases it", "%s %s", d, d.state())
	}
	return nil
}

// sharesPartitions reports whether a disk has a copy of the image. Kernels find their root by IDs that both would have.
func (i *Image) sharesPartitions(d Disk) bool {
	return slices.ContainsFunc(partitionsOf(d.head), func(theirs partition) bool {
		return slices.ContainsFunc(partitionsOf(i.head), func(ours partition) bool { return ours.guid == theirs.guid })
	})
}
