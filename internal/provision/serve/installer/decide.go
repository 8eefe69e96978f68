package installer

import (
	"cmp"
	"fmt"
	"strings"

	"muster/internal/base/hint"
	"muster/internal/spec"
)

// Job describes the node to install on a machine. It is the input of Decide.
type Job struct {
	// Cluster is a stable, unique ID of the cluster. A hash of Cluster and Node is written to the disk.
	Cluster, Node string
	// MAC and Disk are the node's mac and disk in the spec. Disk may be empty.
	MAC, Disk string
	// Mounts are the devices that the node mounts. A disk that contains one of these devices is never written.
	Mounts []string
	// Selector selects the OS disk, and may be nil. Volumes are the mounts that have a disk selector.
	Selector *spec.DiskMatcher
	Volumes  []spec.FileSystem
	// RootSize is the size in bytes of the disk area for the OS, or 0 for the whole disk. It requires Image.
	RootSize int64
	// Image is nil if the OS has a native installer. Labels are the file system labels that such an OS boots from.
	Image  *Image
	Labels []string
	// CPULevel is the x86-64 level that Image requires, or empty if unknown.
	CPULevel string
	// Hints formats the commands that refusals suggest.
	Hints hint.Formatter
	// Seed is the node's seed ISO.
	Seed []byte
	// Installed is true if the node has already received its user-data. It receives the user-data again only if
	// ReinstallID is set.
	Installed bool
	// InstallStarted is true if writing a disk for the node has started, but not finished.
	InstallStarted bool
	// KnownDisk is the disk of the last decision that had Plan, Finished or SuggestsErase set. It may be zero.
	KnownDisk DiskIdentity
	// ReinstallID, if set, allows erasing a disk. It is a random string that identifies one reinstall request until
	// that installation has finished, so that the request never erases the OS that it has just installed.
	ReinstallID string
}

// Refusal explains why no disk is written, and how to fix that. The machine keeps sending reports, so the installation
// continues as soon as the cause is fixed.
type Refusal struct {
	Cause, Fix string
	// disks describes the machine's disks. Each entry is printed on its own console line.
	disks []string
}

func newRefusal(fix, format string, args ...any) *Refusal {
	return &Refusal{Cause: fmt.Sprintf(format, args...), Fix: fix}
}

// Decision is the response to a machine's report. Exactly one of Refusal, Plan and Finished is set.
type Decision struct {
	Refusal *Refusal
	Plan    *WritePlan
	// Finished is true if Disk holds a complete installation of the node. The response then restarts the machine.
	Finished bool
	Disk     Disk
	// Erases is true if Disk is not blank.
	Erases bool
	// SuggestsErase is true if the refusal suggests erasing Disk with -reinstall. That command works only after the
	// caller has recorded Disk as Job.KnownDisk.
	SuggestsErase bool
	lines         []string
}

// ResponseBody returns the body of the HTTP response to the machine's report.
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

// WaitResponse returns a response that makes the machine print text on its console, wait, and report again.
func WaitResponse(text string) []byte { return []byte(consoleMessage(text) + "\nwait\nend\n") }

// consoleMessage returns the script command that prints text on the console, truncated to fit one kernel log line.
func consoleMessage(text string) string { return "say " + sanitizeLine(text, 900) }

// Decide determines a machine's next action from its report: write a disk, restart into a finished installation, or
// wait.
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

// selectAndCheckDisk selects the OS disk, and runs every check except whether the disk is blank. That check comes
// last, so that users are never asked to erase a disk that is unusable anyway.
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

// refuseInstalledNode returns the refusal for a node that is recorded as installed, but is on none of the machine's
// disks. The refusal explains what -reinstall would do to those disks.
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

// checkCompatibility checks that the OS can run on the machine and the disk. Most checks are skipped for an OS with a
// native installer, which does its own.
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

// checkImageBootsOnMachine checks that the image can boot on the machine and has a driver for its NIC.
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
