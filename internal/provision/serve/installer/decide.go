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
	// Begun says that a disk has been written for the node, and was not finished.
	Begun bool
	// Known is the disk of the last decision that had a plan, was Finished or was Offered. It may be zero.
	Known Identity
	// Reinstall allows erasing a disk. It is a random text that stays the same until a decision is Finished, so that
	// one request erases no installation that it has made itself.
	Reinstall string
}

// Refusal says why nothing is written. The machine reports again and again, so it goes on when the cause is gone.
type Refusal struct {
	Cause, WayOut string
	// disks get a line each on the console.
	disks []string
}

func refuse(wayOut, format string, args ...any) *Refusal {
	return &Refusal{Cause: fmt.Sprintf(format, args...), WayOut: wayOut}
}

// Decision has one of Refusal, Plan and Finished.
type Decision struct {
	Refusal *Refusal
	Plan    *Plan
	// Finished says that Disk has the whole installation of the node. The answer restarts the machine.
	Finished bool
	Disk     Disk
	// Erases says that Disk is not blank.
	Erases bool
	// Offered says that the refusal advises to erase Disk. That advice works once Disk is Job.Known.
	Offered bool
	lines   []string
}

// Answer returns the body for the call report.
func (d Decision) Answer() []byte {
	if d.Refusal != nil {
		var listed []byte
		for _, disk := range d.Refusal.disks {
			listed = fmt.Appendln(listed, say(disk))
		}
		return append(listed, Wait(d.Refusal.Cause+"; "+d.Refusal.WayOut)...)
	}
	return []byte(strings.Join(d.lines, "\n") + "\nend\n")
}

// Wait returns an answer that the machine shows on its console before it reports again.
func Wait(text string) []byte { return []byte(say(text) + "\nwait\nend\n") }

// say cuts a text to what a line of the kernel's log holds.
func say(text string) string { return "say " + printable(text, 900) }

// Decide says what a machine does next.
func Decide(j Job, r *Report) Decision {
	if r.failed != "" {
		return Decision{Refusal: refuse("replace the disk or check its cable, and restart the machine", "%s", r.failed)}
	}
	disks := j.recognize(r.Disks)
	for _, d := range disks {
		if node, request := j.isOn(d); node && (request || j.Reinstall == "") {
			return finished(j, r, d)
		}
	}
	if j.Installed && j.Reinstall == "" {
		return Decision{Refusal: j.refuseInstalled(r, disks)}
	}
	disk, refusal := j.pick(r, disks)
	if refusal != nil {
		return Decision{Refusal: refusal}
	}
	switch {
	case disk.free(), j.Reinstall != "" && j.isMeant(disk, disks):
	case j.isMeant(disk, disks):
		return Decision{Refusal: j.adviseErasing(disk)}
	case j.Reinstall == "" && !j.Begun && isUnique(disk, disks) && !j.missesKernelName(disks):
		return Decision{Refusal: j.adviseErasing(disk), Disk: disk, Offered: true}
	default:
		return Decision{Refusal: j.demandName(disk)}
	}
	d := Decision{Disk: disk, Erases: !disk.free()}
	if j.Image == nil {
		d.Plan = handOver(j, disk)
	} else {
		d.Plan = newPlan(j, disk)
	}
	d.lines = append([]string{say(fmt.Sprintf("installing %s on %s", j.Node, disk))}, d.Plan.lines(disk)...)
	return d
}

// pick finds the disk and checks all but whether it is blank, so that nobody gives data up for a disk that is useless.
func (j Job) pick(r *Report, disks []Disk) (Disk, *Refusal) {
	disk, refusal := j.choose(disks)
	if refusal != nil {
		return Disk{}, refusal
	}
	if disk.protected {
		return Disk{}, refuse(anotherDisk, "%s is write-protected", disk)
	}
	return disk, cmp.Or(j.checkData(disk), j.checkMounts(disk, disks), j.checkFit(r, disk), j.checkRootSize(disk),
		j.checkRivals(disk, disks))
}

// refuseInstalled says what a request to reinstall would do to the disks that are left.
func (j Job) refuseInstalled(r *Report, disks []Disk) *Refusal {
	lost := j.Node + " was installed, and no disk of this machine has it"
	disk, refusal := j.pick(r, disks)
	switch {
	case refusal != nil:
	case disk.free():
		return refuse(fmt.Sprintf("%s installs it again on %s, which %s", j.reinstall(), disk, disk.state()), "%s", lost)
	case j.isMeant(disk, disks):
		refusal = j.adviseErasing(disk)
	default:
		refusal = j.demandName(disk)
	}
	refusal.Cause = lost + "; " + refusal.Cause
	return refusal
}

func (j Job) reinstall() string { return j.Hints.Command("serve", "-reinstall", j.Node) }

func finished(j Job, r *Report, disk Disk) Decision {
	d := Decision{Finished: true, Disk: disk}
	t, _ := readTable(disk.head)
	if esp, found := t.esp(); found && r.UEFI && j.Image != nil && len(j.Image.loaders) > 0 {
		d.lines = bootEntry(r, esp, j.Image.loaders[0].path)
	}
	d.lines = append(d.lines, say(fmt.Sprintf("%s is installed on %s; restarting", j.Node, disk)), "restart")
	return d
}

// checkFit finds out whether the system would run on the machine and the disk. A system's own installer knows that
// itself.
func (j Job) checkFit(r *Report, d Disk) *Refusal {
	i := j.Image
	if i == nil && d.Size < 2*noteFromEnd {
		return refuse(anotherDisk, "%s is too small for a system", d)
	}
	if i == nil {
		return nil
	}
	if refusal := j.checkMachine(r); refusal != nil {
		return refusal
	}
	switch {
	case d.sector != sector:
		return refuse(anotherDisk+", or format this one with sectors of 512 bytes (nvme format, sg_format)",
			"%s has sectors of %d bytes, and %s boots only with 512", d, d.sector, i.name)
	case d.Size < j.room():
		return refuse(anotherDisk, "%s is too small: %s needs %d MiB", d, i.name, j.room()/mib)
	case i.drivers.lack(d.driver):
		return refuse(fullKernel+", or "+anotherDisk, "%s lacks the driver %s, which %s needs", i.name, d.driver, d)
	}
	return nil
}

// checkMachine finds out whether the image would boot and reach the network.
func (j Job) checkMachine(r *Report) *Refusal {
	i := j.Image
	switch {
	case r.Architecture != i.architecture:
		return refuse("write architecture: "+r.Architecture+" for this node", "the machine is %s, and %s is for %s",
			r.Architecture, i.name, i.architecture)
	case !i.bios && len(i.loaders) == 0:
		return refuse("take the system's cloud image for "+i.architecture, "%s has no boot loader for %s", i.name, i.architecture)
	case r.UEFI && len(i.loaders) == 0:
		return refuse("switch the firmware to BIOS (legacy) boot, or take another image", "%s has no boot loader for UEFI", i.name)
	case !r.UEFI && !i.bios:
		return refuse("switch the firmware to UEFI, or take another image", "%s has no boot loader for BIOS", i.name)
	}
	if r.SecureBoot {
		const wayOut = "take a newer image or another profile, or switch Secure Boot off"
		level := generations(r.variables["SbatLevelRT"])
		for _, l := range i.loaders {
			if !l.signed {
				return refuse(wayOut, "Secure Boot would refuse %s of %s, which is not signed", l.path, i.name)
			}
			component := l.revokedBy(level)
			if component != "" {
				return refuse(wayOut, "Secure Boot would refuse %s of %s, which is revoked: it has SBAT generation %s,%d, "+
					"and this machine demands %d", l.path, i.name, component, l.generations[component], level[component])
			}
		}
	}
	for _, nic := range r.NICs {
		if strings.EqualFold(nic.MAC, j.MAC) && i.drivers.lack(nic.Driver) {
			return refuse(fullKernel+", or another NIC", "%s lacks the driver %s, which the NIC %s needs", i.name, nic.Driver, nic.MAC)
		}
	}
	return r.CheckProcessor(j.CPULevel)
}

const (
	fullKernel  = "take a system whose image has all drivers, such as Debian's generic one"
	anotherDisk = "name another disk in the spec"
)
