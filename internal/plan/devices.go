package plan

import (
	"regexp"
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/spec"
	"muster/profiles"
)

var (
	// mountUnitPattern matches the name of a mount or swap unit, and the path of its unit file or drop-in.
	mountUnitPattern    = regexp.MustCompile(`\.(mount|swap)(\.d/[^/]+)?$`)
	mountSettingPattern = regexp.MustCompile(`(?m)^[ \t]*(What|Options)[ \t]*=(.*)$`)
	// localDevicePattern matches local block devices, but not network shares or the directories of bind mounts.
	localDevicePattern = regexp.MustCompile(`^(/dev/|(PART)?(UUID|LABEL)=)`)
)

// MountedDevices returns the devices that the spec mounts on a machine through system.mounts, a unit, /etc/fstab or
// /etc/crypttab. It includes devices in mount options such as logdev= and device=, and the disks from which
// commands.beforeMounts may create volumes.
func (m Machine) MountedDevices() (devices []string) {
	for _, mount := range m.Target.System.Mounts.Items {
		devices = append(devices, mount.FstabSource())
		devices = append(devices, devicesInOptions(decode.Strings(mount.Options))...)
	}
	for _, disk := range DisksInCommands(m.Target.Commands.BeforeMounts.Items) {
		// Skip the OS disk, to which a command may add a partition.
		if n := m.Target.Node; n == nil || !n.Disk.Set || !IsOnDisk(disk, n.Disk.V) {
			devices = append(devices, disk)
		}
	}
	for _, u := range m.Config.Units {
		if !mountUnitPattern.MatchString(u.Name) || !isUserDefinedUnit(m, u.Name) {
			continue
		}
		devices = append(devices, devicesInUnit(u.Contents)...)
		for _, dropIn := range u.DropIns {
			devices = append(devices, devicesInUnit(dropIn.Contents)...)
		}
	}
	for _, f := range m.Config.Files {
		switch {
		case mountUnitPattern.MatchString(f.Path):
			devices = append(devices, devicesInUnit(string(f.Contents))...)
		case f.Path == "/etc/crypttab":
			devices = append(devices, devicesInCrypttab(string(f.Contents))...)
		case f.Path == "/etc/fstab":
			devices = append(devices, devicesInFstab(string(f.Contents))...)
		}
	}
	return devices
}

// diskPathPattern matches the device paths of physical disks and their partitions.
var diskPathPattern = regexp.MustCompile(`/dev/(disk/by-(id|path)/[-\w.:+]+|(sd|vd|xvd)[a-z]+[0-9]*|nvme[0-9]+n[0-9p]+)`)

// DisksInCommands returns the disks and partitions that the commands mention.
func DisksInCommands(commands []spec.Value[string]) (disks []string) {
	for _, command := range commands {
		disks = append(disks, diskPathPattern.FindAllString(command.V, -1)...)
	}
	return disks
}

// IsOnDisk reports whether device is the disk or one of its partitions. It follows the naming of udev and the kernel:
// ID-part4, sda4, and nvme0n1p4 if the disk's name ends in a digit.
func IsOnDisk(device, disk string) bool {
	const digits = "0123456789"
	switch {
	case device == disk:
		return true
	case strings.HasPrefix(disk, "/dev/disk/"):
		disk += "-part"
	case strings.TrimRight(disk, digits) != disk:
		disk += "p"
	}
	return device != disk && strings.TrimRight(device, digits) == disk
}

// isUserDefinedUnit reports whether the spec or the profile defines the unit or one of its drop-ins. Files in
// systemd's unit directory count too, because they are planned as units.
func isUserDefinedUnit(m Machine, name string) bool {
	isOfUnit := func(file string) bool { return strings.Contains(file, "/"+name) }
	return slices.ContainsFunc(m.Target.Units.Items, func(u spec.Unit) bool { return u.Name.V == name }) ||
		slices.ContainsFunc(m.Target.Files.Items, func(f spec.File) bool { return isOfUnit(f.Path.V) }) ||
		slices.ContainsFunc(m.Profile.Units.Items, func(u profiles.Unit) bool { return u.Name.V == name }) ||
		slices.ContainsFunc(m.Profile.Files.Items, func(f profiles.File) bool { return isOfUnit(f.Path.V) })
}

func devicesInOptions(options []string) (devices []string) {
	for _, option := range options {
		if _, value, _ := strings.Cut(option, "="); strings.HasPrefix(value, "/dev/") {
			devices = append(devices, value)
		}
	}
	return devices
}

func devicesInUnit(text string) (devices []string) {
	for _, found := range mountSettingPattern.FindAllStringSubmatch(text, -1) {
		value := strings.TrimSpace(found[2])
		if found[1] == "Options" {
			devices = append(devices, devicesInOptions(strings.Split(value, ","))...)
		} else if localDevicePattern.MatchString(value) {
			devices = append(devices, value)
		}
	}
	return devices
}

func devicesInCrypttab(text string) (devices []string) {
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) > 1 && !strings.HasPrefix(fields[0], "#") && localDevicePattern.MatchString(fields[1]) {
			devices = append(devices, fields[1])
		}
	}
	return devices
}

// osMountPoints are the directories at which an OS image mounts its file systems.
var osMountPoints = []string{"/", "/usr", "/boot", "/boot/efi", "/efi"}

// devicesInFstab returns the local devices in an fstab. It omits the OS image's file systems, which a complete fstab
// must also list.
func devicesInFstab(text string) (devices []string) {
	var own []string
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) < 2 || !localDevicePattern.MatchString(fields[0]) {
			continue
		}
		if slices.Contains(osMountPoints, fields[1]) {
			own = append(own, fields[0])
		}
		devices = append(devices, fields[0])
		if len(fields) > 3 {
			devices = append(devices, devicesInOptions(strings.Split(fields[3], ","))...)
		}
	}
	return slices.DeleteFunc(devices, func(device string) bool { return slices.Contains(own, device) })
}
