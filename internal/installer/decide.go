package installer

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Job is a node that a machine is to become.
type Job struct {
	// Cluster tells clusters apart, and stays the same for one. A hash of it and of Node is written to the disk.
	Cluster, Node string
	// MAC and Disk are those of the spec. Disk may be empty.
	MAC, Disk string
	// Mounts are the devices of the node's mounts, which are not chosen if Disk is empty.
	Mounts []string
	Image  *Image
	// Seed is the node's seed ISO.
	Seed []byte
	// Installed says that the node has got its user-data. Without Reinstall it does not get it again.
	Installed bool
	// Reinstall allows erasing a disk. It is a random text that stays the same until a decision is Finished, so that
	// one request erases no installation that it has made itself.
	Reinstall string
}

// Refusal says why nothing is written. The machine reports again and again, so it goes on when the cause is gone.
type Refusal struct{ Cause, WayOut string }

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
	lines  []string
}

// Answer returns the body for the call report.
func (d Decision) Answer() []byte {
	if d.Refusal != nil {
		return Wait(d.Refusal.Cause + "; " + d.Refusal.WayOut)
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
	for _, d := range r.Disks {
		if node, request := j.isOn(d); node && (request || j.Reinstall == "") {
			return finished(j, r, d)
		}
	}
	if j.Installed && j.Reinstall == "" {
		return Decision{Refusal: refuse(j.reinstall()+" installs it again", "%s was installed, and no disk of this machine has it", j.Node)}
	}
	disk, refusal := j.choose(r.Disks)
	if refusal == nil {
		refusal = j.checkMachine(r)
	}
	if refusal == nil {
		refusal = j.checkDisk(disk, r.Disks)
	}
	d := Decision{Refusal: refusal, Disk: disk, Erases: refusal == nil && !disk.free()}
	if refusal == nil {
		d.Plan = newPlan(j, disk.Size)
		d.lines = append([]string{say(fmt.Sprintf("installing %s on %s", j.Node, disk))}, d.Plan.lines(disk)...)
	}
	return d
}

func (j Job) reinstall() string { return "gen serve -reinstall " + j.Node }

func finished(j Job, r *Report, disk Disk) Decision {
	d := Decision{Finished: true, Disk: disk}
	t, _ := readTable(disk.head)
	if esp, found := t.esp(); found && r.UEFI && len(j.Image.loaders) > 0 {
		d.lines = bootEntry(r, esp, j.Image.loaders[0].path)
	}
	d.lines = append(d.lines, say(fmt.Sprintf("%s is installed on %s; restarting", j.Node, disk)), "restart")
	return d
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
			for _, component := range slices.Sorted(maps.Keys(l.generations)) {
				if has, needs := l.generations[component], level[component]; has < needs {
					return refuse(wayOut, "Secure Boot would refuse %s of %s, which is revoked: it has SBAT generation %s,%d, "+
						"and this machine demands %d", l.path, i.name, component, has, needs)
				}
			}
		}
	}
	for _, nic := range r.NICs {
		if strings.EqualFold(nic.MAC, j.MAC) && i.drivers.lack(nic.Driver) {
			return refuse(fullKernel+", or another NIC", "%s lacks the driver %s, which the NIC %s needs", i.name, nic.Driver, nic.MAC)
		}
	}
	return nil
}

const fullKernel = "take a system whose image has all drivers, such as Debian's generic one"
