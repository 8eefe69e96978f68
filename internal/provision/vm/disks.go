package vm

import (
	"fmt"
	"regexp"
	"slices"

	"muster/internal/base/problem"
	"muster/internal/plan"
	"muster/internal/spec"
)

var (
	// virtioDiskPattern captures the serial in a virtio disk's path. virtio limits serials to 20 characters.
	virtioDiskPattern  = regexp.MustCompile(`^/dev/disk/by-id/virtio-([A-Za-z0-9_.-]{1,20})$`)
	localDevicePattern = regexp.MustCompile(`^(/dev/|(PART)?(LABEL|UUID)=)`)
)

// AdaptDiskSelectors rewrites the disk selectors of the spec's mounts so that virtio disks can match them, because
// QEMU cannot imitate every disk model and bus. Each selector is reduced to one exact size within its limits. The data
// partition also becomes a virtio disk.
func AdaptDiskSelectors(cluster *spec.Cluster, problems *problem.List) {
	for _, scope := range allScopes(cluster) {
		if scope.RootSize.Set {
			problems.Noticef(scope.RootSize.At, "gen up does not create the partition %s: its mount gets a dedicated disk",
				spec.DataPartition)
		}
		for i := range scope.System.Mounts.Items {
			f := &scope.System.Mounts.Items[i]
			if f.IsOnDataPartition() && f.Format.V {
				f.Device.V = "/dev/disk/by-id/virtio-" + spec.DataPartition
			}
			if !f.DiskSelector.Known() {
				continue
			}
			match := f.DiskSelector.Matcher()
			mib := max(min(defaultDiskMiB, match.MaxSize>>20), (match.MinSize+1<<20-1)>>20, 1)
			size := spec.Value[string]{At: f.DiskSelector.At, V: fmt.Sprintf("%dMi", mib), Set: true}
			f.DiskSelector = spec.DiskSelector{At: size.At, MinSize: size, MaxSize: size}
			problems.Noticef(size.At, "gen up gives %s a blank virtio disk of %s, and selects it by that size alone", f.Path.V, size.V)
		}
	}
}

// configureDisks gives the machine a blank disk for each mount that formats a disk, and for each disk that
// commands.beforeMounts refers to.
func (n *requestedNode) configureDisks(problems *problem.List) {
	commands := n.plan.Target.Commands.BeforeMounts
	for _, disk := range plan.DisksInCommands(commands.Items) {
		if found := virtioDiskPattern.FindStringSubmatch(disk); found != nil {
			n.addDisk(found[1])
		} else {
			problems.Warnf(commands.At, "use /dev/disk/by-id/virtio-NAME, for which it creates a blank disk",
				"a machine of gen up may not have %s", disk)
		}
	}
	n.diskSizes = map[string]int64{}
	for i, mount := range n.plan.Target.System.Mounts.Items {
		found := virtioDiskPattern.FindStringSubmatch(mount.Device.V)
		switch {
		case mount.DiskSelector.Known():
			serial := fmt.Sprint("muster-selected-", i)
			n.addDisk(serial)
			n.diskSizes[serial] = mount.DiskSelector.Matcher().MinSize
		case found != nil && mount.Format.V:
			n.addDisk(found[1])
		case found != nil && slices.Contains(n.Serials, found[1]):
		case len(commands.Items) > 0 && len(plan.DisksInCommands([]spec.Value[string]{mount.Device})) == 0: // a command may add it
		case localDevicePattern.MatchString(mount.Device.V):
			problems.Errorf(mount.Device.At, "use /dev/disk/by-id/virtio-NAME and format: true, for which it creates a blank disk",
				"a machine of gen up has no file system on %s", mount.Device.V)
		}
	}
}

func (n *requestedNode) addDisk(serial string) {
	if !slices.Contains(n.Serials, serial) {
		n.Serials = append(n.Serials, serial)
	}
}
