package installer

import (
	"cmp"
	"fmt"
	"strings"

	"muster/internal/base/hint"
	"muster/internal/spec"
)

// Job is a node that a machine is to become.
type Job struct {
	// Cluster tells clusters apart, and stays the same for one. A hash of it and of Node is written to the disk.
	Cluster, Node string
	// MAC and Disk are those of the spec. Disk may be empty.
	MAC, Disk string
	// Mounts are the devices of the node's mounts. A disk that one of them names is never written.
	Mounts []string
	// Selector is for the system's disk, and may be nil. Volumes are the mounts that have selectors.
	Selector *spec.DiskMatcher
	Volumes  []spec.FileSystem
	// RootSize is the system's part of its disk in bytes, or 0 for all of it. It needs an Image.
	RootSize int64
	// Image is nil for a system with an installer of its own. Labels are those by which such a system boots.
	Image  *Image
	Labels []string
	// CPULevel is what Image is known to need, or empty.
	CPULevel string
	// Hints formats the commands that refusals suggest.
	Hints hint.Formatter
	// Seed is the node's seed ISO.
	Seed []byte
	// Installed says that the node has got its user-data. Without Reinstall it does not get it again.
	Installed bool
	// InstallStarted says that a disk has been written for the node, and was not finished.
	InstallStarted bool
	// KnownDisk is the disk of the last decision that had a plan, was Finished or was Offered. It may be zero.
	KnownDisk DiskIdentity
	// ReinstallID allows erasing a disk. It is a random text that stays the same until a decision is Finished, so that
	// one request erases no installation that it has made itself.
	ReinstallID string
}

// Refusal says why nothing is written. The machine reports again and again, so it goes on when the cause is gone.
type Refusal struct {
	Cause, Fix string
	// disks get a line each on the console.
	disks []string
}

func newRefusal(fix, format string, args ...any) *Refusal {
	return &Refusal{Cause: fmt.Sprintf(format, args...), Fix: fix}
}

// Decision has one of Refusal, Plan and Finished.
type Decision struct {
	Refusal *Refusal
	Plan    *WritePlan
	// Finished says that Disk has the whole installation of the node. The answer restarts the machine.
	Finished bool
	Disk     Disk
	// Erases says that Disk is not blank.
	Erases bool
	// SuggestsErase says that the refusal advises to erase Disk. That advice works once Disk is Job.KnownDisk.
	SuggestsErase bool
	lines         []string
}

// ResponseBody returns the body for the call report.
func (d Decision) ResponseBody() []byte {
	if d.Refusal != nil {
		var listed []byte
		for _, disk := range d.Refusal.disks {
			listed = fmt.Appendln(listed, consoleMessage(disk))
		}
		return append(listed, WaitResponse(d.Refusal.Cause+"; "+d.Refusal.Fix)...)
	}
	return []byte(strings.Join(d.lines, "\n") + "\nend\n")
}

// WaitResponse returns an answer that the machine shows on its console before it reports again.
func WaitResponse(text string) []byte { return []byte(consoleMessage(text) + "\nwait\nend\n") }

// consoleMessage cuts a text to what a line of the kernel's log holds.
func consoleMessage(text string) string { return "say " + sanitizeLine(text, 900) }

// Decide says what a machine does next.
func Decide(j Job, r *Report) Decision {
	if r.writeFailure != "" {
		return Decision{Refusal: newRefusal("replace the disk or check its cable, and restart the machine", "%s", r.writeFailure)}
	}
	disks := j.normalizeDisks(r.Disks)
	for _, d := range disks {
		if node, request := j.detectInstallation(d); node && (request || j.ReinstallID == "") {
			return newFinishedDecision(j, r, d)
		}
	}
	if j.Installed && j.ReinstallID == "" {
		return Decision{Refusal: j.refuseInstalledNode(r, disks)}
	}
	disk, refusal := j.selectAndCheckDisk(r, disks)
	if refusal != nil {
		return Decision{Refusal: refusal}
	}
	switch {
	case disk.isFree(), j.ReinstallID != "" && j.isReinstallTarget(disk, disks):
	case j.isReinstallTarget(disk, disks):
		return Decision{Refusal: j.refuseWithEraseAdvice(disk)}
	case j.ReinstallID == "" && !j.InstallStarted && hasUniqueIdentity(disk, disks) && !j.hasMissingKernelDevice(disks):
		return Decision{Refusal: j.refuseWithEraseAdvice(disk), Disk: disk, SuggestsErase: true}
	default:
		return Decision{Refusal: j.refuseUnidentifiedDisk(disk)}
	}
	d := Decision{Disk: disk, Erases: !disk.isFree()}
	if j.Image == nil {
		d.Plan = newHandoverPlan(j, disk)
	} else {
		d.Plan = newImagePlan(j, disk)
	}
	d.lines = append([]string{consoleMessage(fmt.Sprintf("installing %s on %s", j.Node, disk))}, d.Plan.scriptCommands(disk)...)
	return d
}

// selectAndCheckDisk finds the disk and checks all but whether it is blank, so that nobody gives data up for a disk that is useless.
func (j Job) selectAndCheckDisk(r *Report, disks []Disk) (Disk, *Refusal) {
	disk, refusal := j.selectDisk(disks)
	if refusal != nil {
		return Disk{}, refusal
	}
	if disk.writeProtected {
		return Disk{}, newRefusal(anotherDiskHint, "%s is write-protected", disk)
	}
	return disk, cmp.Or(j.checkDataPartition(disk), j.checkMounts(disk, disks), j.checkCompatibility(r, disk), j.checkRootSize(disk),
		j.checkBootConflicts(disk, disks))
}

// refuseInstalledNode says what a request to reinstall would do to the disks that are left.
func (j Job) refuseInstalledNode(r *Report, disks []Disk) *Refusal {
	lost := j.Node + " was installed, and no disk of this machine has it"
	disk, refusal := j.selectAndCheckDisk(r, disks)
	switch {
	case refusal != nil:
	case disk.isFree():
		return newRefusal(fmt.Sprintf("%s installs it again on %s, which %s", j.reinstallCommand(), disk, disk.describeContents()), "%s",
			lost)
	case j.isReinstallTarget(disk, disks):
		refusal = j.refuseWithEraseAdvice(disk)
	default:
		refusal = j.refuseUnidentifiedDisk(disk)
	}
	refusal.Cause = lost + "; " + refusal.Cause
	return refusal
}

func (j Job) reinstallCommand() string { return j.Hints.Command("serve", "-reinstall", j.Node) }

func newFinishedDecision(j Job, r *Report, disk Disk) Decision {
	d := Decision{Finished: true, Disk: disk}
	t, _ := parseGPT(disk.head)
	if esp, found := t.findESP(); found && r.UEFI && j.Image != nil && len(j.Image.loaders) > 0 {
		d.lines = bootEntryCommands(r, esp, j.Image.loaders[0].path)
	}
	d.lines = append(d.lines, consoleMessage(fmt.Sprintf("%s is installed on %s; restarting", j.Node, disk)), "restart")
	return d
}

// checkCompatibility finds out whether the system would run on the machine and the disk. A system's own installer knows that
// itself.
func (j Job) checkCompatibility(r *Report, d Disk) *Refusal {
	i := j.Image
	if i == nil && d.Size < 2*handoverNoteOffsetFromEnd {
		return newRefusal(anotherDiskHint, "%s is too small for a system", d)
	}
	if i == nil {
		return nil
	}
	if refusal := j.checkImageBootsOnMachine(r); refusal != nil {
		return refusal
	}
	switch {
	case d.sectorSize != sectorSize:
		return newRefusal(anotherDiskHint+", or format this one with sectors of 512 bytes (nvme format, sg_format)",
			"%s has sectors of %d bytes, and %s boots only with 512", d, d.sectorSize, i.name)
	case d.Size < j.minDiskSize():
		return newRefusal(anotherDiskHint, "%s is too small: %s needs %d MiB", d, i.name, j.minDiskSize()/mib)
	case i.drivers.isMissing(d.driver):
		return newRefusal(fullKernelHint+", or "+anotherDiskHint, "%s lacks the driver %s, which %s needs", i.name, d.driver, d)
	}
	return nil
}

// checkImageBootsOnMachine finds out whether the image would boot and reach the network.
func (j Job) checkImageBootsOnMachine(r *Report) *Refusal {
	i := j.Image
	switch {
	case r.Architecture != i.architecture:
		return newRefusal("write architecture: "+r.Architecture+" for this node", "the machine is %s, and %s is for %s",
			r.Architecture, i.name, i.architecture)
	case !i.bios && len(i.loaders) == 0:
		return newRefusal("take the system's cloud image for "+i.architecture, "%s has no boot loader for %s", i.name, i.architecture)
	case r.UEFI && len(i.loaders) == 0:
		return newRefusal("switch the firmware to BIOS (legacy) boot, or take another image", "%s has no boot loader for UEFI", i.name)
	case !r.UEFI && !i.bios:
		return newRefusal("switch the firmware to UEFI, or take another image", "%s has no boot loader for BIOS", i.name)
	}
	if r.SecureBoot {
		const wayOut = "take a newer image or another profile, or switch Secure Boot off"
		level := parseSBATGenerations(r.uefiVariables["SbatLevelRT"])
		for _, l := range i.loaders {
			if !l.signed {
				return newRefusal(wayOut, "Secure Boot would refuse %s of %s, which is not signed", l.path, i.name)
			}
			component := l.revokedComponent(level)
			if component != "" {
				return newRefusal(wayOut, "Secure Boot would refuse %s of %s, which is revoked: it has SBAT generation %s,%d, "+
					"and this machine demands %d", l.path, i.name, component, l.generations[component], level[component])
			}
		}
	}
	for _, nic := range r.NICs {
		if strings.EqualFold(nic.MAC, j.MAC) && i.drivers.isMissing(nic.Driver) {
			return newRefusal(fullKernelHint+", or another NIC", "%s lacks the driver %s, which the NIC %s needs", i.name, nic.Driver,
				nic.MAC)
		}
	}
	return r.CheckProcessor(j.CPULevel)
}

const (
	fullKernelHint  = "take a system whose image has all drivers, such as Debian's generic one"
	anotherDiskHint = "name another disk in the spec"
)
