package installer

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
)

// hasInterruptedInstall reports whether an installation was cut off on this disk. RAID and ZFS leave the first block as it is, so a
// signature says that the disk has been used since.
func (d Disk) hasInterruptedInstall() bool {
	return (bytes.Equal(d.head, inProgressMarker) || d.hasKeepDataMarker()) && d.signature == ""
}

// isFree reports whether writing to the disk loses nothing, provided that checkDataPartition agrees.
func (d Disk) isFree() bool {
	return d.hasInterruptedInstall() || (d.content == "blank" && d.signature == "")
}

func (d Disk) hasName(name string) bool { return name == d.Device || slices.Contains(d.Links, name) }

// describeContents completes a sentence about the disk.
func (d Disk) describeContents() string {
	switch {
	case d.hasKeepDataMarker():
		return "has an unfinished system, and data that are kept"
	case d.isFree():
		return "is blank"
	case d.signature != "":
		return "is not blank: it has " + d.signature
	case d.content == "unreadable":
		return "cannot be read at " + d.contentOffsetMiB + " MiB"
	}
	return "is not blank: it has data without a signature at " + d.contentOffsetMiB + " MiB"
}

// detectInstallation reports whether a disk has a whole installation of the node, and whether the job's request has made it.
func (j Job) detectInstallation(d Disk) (node, request bool) {
	if node, request = j.detectHandoverInstallation(d); node {
		return node, request
	}
	return bytes.HasPrefix(d.guid(), j.diskGUID()[:8]), bytes.Equal(d.guid(), j.diskGUID())
}

func (j Job) isInstalledOn(d Disk) bool {
	node, _ := j.detectInstallation(d)
	return node
}

// IsNodeInstalledOn reports whether a disk has a whole installation of that node of the job's cluster.
func (j Job) IsNodeInstalledOn(node string, d Disk) bool {
	j.Node = node
	return j.isInstalledOn(d)
}

func filterDisks(disks []Disk, keep func(Disk) bool) []Disk {
	return slices.DeleteFunc(slices.Clone(disks), func(d Disk) bool { return !keep(d) })
}

// describeContentsAndKind is state, with what keeps the disk from being a fixed one.
func (d Disk) describeContentsAndKind() string {
	text := d.describeContents()
	if d.removable {
		text += ", and is removable"
	}
	if d.shared {
		text += ", and is in a storage network"
	}
	return text
}

// describeDisks names disks as the spec can.
func describeDisks(disks []Disk) string {
	var all []string
	for _, d := range disks {
		all = append(all, d.Name()+strings.TrimPrefix(d.String(), d.Device)+" "+d.describeContentsAndKind())
	}
	return strings.Join(all, "; ")
}

// selectDisk finds the disk that the spec means, or the only one that is left. That alone allows no erasing: see isReinstallTarget.
func (j Job) selectDisk(disks []Disk) (Disk, *Refusal) {
	nameOne := "write one of them as disk of " + j.Node + " in the spec"
	if len(disks) == 0 {
		return Disk{}, newRefusal("connect one; set a controller to AHCI, or make a volume on it", "the installer finds no disk")
	}
	if j.Disk != "" {
		named := filterDisks(disks, func(d Disk) bool { return d.hasName(j.Disk) })
		switch {
		case len(named) == 0:
			return Disk{}, newRefusal(nameOne, "there is no disk %s: %s", j.Disk, describeDisks(disks))
		case len(named) > 1:
			return Disk{}, newRefusal("write its name below /dev/disk/by-path as disk", "several disks are %s: %s", j.Disk,
				describeDisks(named))
		}
		return named[0], nil
	}
	// If a mount names the node's own disk, the refusal is about that mount, and no other disk takes its place.
	if own := filterDisks(disks, j.isInstalledOn); len(own) == 1 && j.findMountOnDisk(own[0], disks) != "" {
		return own[0], nil
	}
	unmounted := filterDisks(disks, func(d Disk) bool { return j.findMountOnDisk(d, disks) == "" })
	fixed := filterDisks(unmounted, func(d Disk) bool { return !d.removable && !d.shared && !d.writeProtected })
	if j.usesDiskSelectors() {
		return j.selectDiskBySelectors(fixed, disks)
	}
	known := func(d Disk) bool { return j.isKnownDisk(d, disks) }
	for _, keep := range []func(Disk) bool{j.isInstalledOn, Disk.hasInterruptedInstall, Disk.isFree, known} {
		candidates := filterDisks(fixed, keep)
		if len(candidates) == 1 {
			return candidates[0], nil
		}
		if len(candidates) > 1 {
			return Disk{}, newRefusal(nameOne, "several disks could take the system: %s", describeDisks(candidates))
		}
	}
	switch {
	case len(fixed) == 1:
		return fixed[0], nil
	case len(unmounted) == 0:
		return Disk{}, newRefusal("connect a disk for the system, or correct system.mounts, the mount units, fstab or crypttab",
			"the spec mounts every disk: %s", describeDisks(disks))
	case !slices.ContainsFunc(unmounted, Disk.isFree):
		nameOne += ", and erase it with " + j.reinstallCommand()
	}
	return Disk{}, newRefusal(nameOne, "no fixed disk is blank and free of mounts: %s", describeDisks(unmounted))
}

// persistentNamePattern matches the names that mean the same disk at every boot.
var persistentNamePattern = regexp.MustCompile(`^/dev/disk/by-(id|path|uuid|label)/`)

// isReinstallTarget reports whether there is proof that a request to reinstall means this disk. To be the only disk is none, and
// neither is a kernel's name: when the system's disk has died, a data disk has both.
func (j Job) isReinstallTarget(d Disk, all []Disk) bool {
	switch {
	case persistentNamePattern.MatchString(j.Disk) && !j.isReplacementDisk(d, all):
		return true
	case j.isInstalledOn(d):
		// The disk's GUID stays when people replace all partitions. They may also have removed only the seed.
		return j.hasOSRemnants(d) || d.hasESP()
	case j.Installed || j.InstallStarted:
		// The serial stays when the system's disk becomes a data disk.
		return j.isKnownDisk(d, all) && j.hasOSRemnants(d)
	}
	return j.isKnownDisk(d, all)
}

// isReplacementDisk reports whether the spec names a port, in which another disk has taken the place of the system's. People
// can name that disk by its ID.
func (j Job) isReplacementDisk(d Disk, all []Disk) bool {
	replaced := (j.Installed || j.InstallStarted) && j.KnownDisk != (DiskIdentity{}) && d.Identity() != j.KnownDisk
	return replaced && byPathLinkPattern.MatchString(j.Disk) && hasUniqueIdentity(d, all) && byIDLinkPattern.MatchString(d.Name())
}

// hasOSRemnants reports whether a disk has a seed, or a file system by which the node's system boots.
func (j Job) hasOSRemnants(d Disk) bool {
	if j.Image == nil && len(j.Labels) == 0 { // the profile tells no more about its system
		return d.signature == "gpt"
	}
	return d.hasSeed() || slices.ContainsFunc(j.bootFileSystemTags(),
		func(name string) bool { return slices.Contains(d.contentTags, name) })
}

func (d Disk) hasESP() bool {
	return slices.ContainsFunc(parsePartitions(d.head), func(p partition) bool { return p.kind == espTypeGUID })
}

func (j Job) isKnownDisk(d Disk, all []Disk) bool {
	return d.Identity() == j.KnownDisk && hasUniqueIdentity(d, all)
}

// hasUniqueIdentity reports whether a disk has an identity, and no other has the same.
func hasUniqueIdentity(d Disk, all []Disk) bool {
	return d.Serial != "" && len(filterDisks(all, func(other Disk) bool { return other.Identity() == d.Identity() })) == 1
}

func (j Job) refuseWithEraseAdvice(d Disk) *Refusal {
	return newRefusal(j.reinstallCommand()+" erases "+j.DescribeErasure(d), "%s %s", d, d.describeContents())
}

// refuseUnidentifiedDisk refuses a disk with data that may be anybody's.
func (j Job) refuseUnidentifiedDisk(d Disk) *Refusal {
	fix := "connect a blank disk; or, only if the data on this one may be lost, " + j.nameAndEraseHint(d)
	return newRefusal(fix, "%s %s, and nothing shows that it is the system disk of %s", d, d.describeContents(), j.Node)
}

func (j Job) nameAndEraseHint(d Disk) string {
	if !persistentNamePattern.MatchString(d.Name()) {
		return "fill it with zeros from a live system, because it has no name below /dev/disk"
	}
	return "write disk: " + d.Name() + " and erase it with " + j.reinstallCommand()
}
