package vm

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/problem"
	"muster/internal/base/urltext"
	"muster/internal/spec"
	"muster/profiles"
)

// storagePorts are the default ports of storage servers, which the gateway blocks. Editing the spec is not enough,
// because a restored pod's volume, a manifest, a command, or the API server's etcd-servers flag may also write to real
// storage.
var storagePorts = []uint16{
	111, 2049, // NFS
	139, 445, // SMB
	3260,       // iSCSI
	4420,       // NVMe over TCP
	3300, 6789, // Ceph's monitors
	24007, // GlusterFS
	988,   // Lustre
	2379,  // etcd
}

const backupCommandKey = "backup.command"

// MatchExistingStorage edits a spec so that it uses the real cluster's storage only if the existing machines were
// created with that storage. backup.command is shared by all control planes, so it is kept only if all of them have
// it.
func MatchExistingStorage(cluster *spec.Cluster, existing []Machine, problems *problem.List) {
	lacksCommand := func(m Machine) bool {
		return m.Role == spec.ControlPlane && !slices.Contains(m.RealStorage, backupCommandKey)
	}
	if slices.ContainsFunc(existing, lacksCommand) {
		removeBackupCommand(cluster, problems)
	}
	if !slices.ContainsFunc(existing, func(m Machine) bool { return len(m.RealStorage) > 0 }) {
		RemoveRealStorage(cluster, problems)
	}
}

func removeBackupCommand(cluster *spec.Cluster, problems *problem.List) {
	if command := cluster.Spec.Backup.Command; command.Set {
		problems.Noticef(command.At, "gen up leaves backup.command out, because it writes to the real backups; -real-storage keeps it")
		cluster.Spec.Backup.Command = spec.Value[string]{}
	}
}

// RemoveRealStorage removes the settings from a spec that would make virtual machines write to the real cluster's
// storage.
func RemoveRealStorage(cluster *spec.Cluster, problems *problem.List) {
	removeBackupCommand(cluster, problems)
	for _, scope := range allScopes(cluster) {
		mounts := &scope.System.Mounts
		mounts.Items = slices.DeleteFunc(mounts.Items, func(f spec.FileSystem) bool {
			if !isRemoteFileSystem(f) {
				return false
			}
			problems.Noticef(f.Device.At, "gen up does not mount %s, which real machines use, so %s is on the machine's own disk; "+
				"-real-storage mounts it", redactedDevice(f), f.Path.V)
			return true
		})
	}
	removeRemoteMountUnits(cluster, problems)
}

// removeRemoteMountUnits removes the systemd units that mount remote file systems. It also removes their automount
// units, and the entries that only enable or modify these units.
func removeRemoteMountUnits(cluster *spec.Cluster, problems *problem.List) {
	gone := map[string]bool{}
	for _, scope := range allScopes(cluster) {
		scope.Units.Items = slices.DeleteFunc(scope.Units.Items, func(u spec.Unit) bool {
			name, isMount := strings.CutSuffix(u.Name.V, ".mount")
			f := parseMountUnit(u)
			if !isMount || f.Device.V == "" || !isRemoteFileSystem(f) {
				return false
			}
			problems.Noticef(u.Name.At, "gen up does not mount %s, which real machines use, so it leaves %s out; -real-storage keeps it",
				redactedDevice(f), u.Name.V)
			gone[name+".mount"] = true
			gone[name+".automount"] = true
			return true
		})
	}
	for _, scope := range allScopes(cluster) {
		scope.Units.Items = slices.DeleteFunc(scope.Units.Items, func(u spec.Unit) bool {
			return gone[u.Name.V] && parseMountUnit(u).Device.V == ""
		})
	}
}

var mountSettingPattern = regexp.MustCompile(`(?m)^[ \t]*(What|Type)[ \t]*=(.*)$`)

// parseMountUnit returns the device and the file system type that a mount unit and its drop-ins specify.
func parseMountUnit(u spec.Unit) (f spec.FileSystem) {
	text := u.Contents.V
	for _, dropIn := range u.DropIns.Items {
		text += "\n" + dropIn.Contents.V
	}
	settings := map[string]string{}
	for _, found := range mountSettingPattern.FindAllStringSubmatch(text, -1) {
		settings[found[1]] = strings.TrimSpace(found[2])
	}
	f.Device.V = settings["What"]
	f.FSType.V = cmp.Or(settings["Type"], "auto")
	return f
}

func allScopes(cluster *spec.Cluster) []*spec.Machine {
	s := &cluster.Spec
	all := []*spec.Machine{&s.Machine, &s.ControlPlane.Machine, &s.Worker.Machine}
	for i := range s.Nodes.Items {
		all = append(all, &s.Nodes.Items[i].Machine)
	}
	for i := range s.Pools.Items {
		all = append(all, &s.Pools.Items[i].Machine)
	}
	return all
}

// localFileSystemTypes are the file system types whose data is always on the machine, regardless of the device name.
var localFileSystemTypes = []string{"tmpfs", "ramfs", "hugetlbfs", "bpf", "cgroup", "cgroup2", "debugfs", "tracefs", "configfs",
	"securityfs",
	"binfmt_misc", "proc", "sysfs", "devpts", "mqueue", "nfsd", "rpc_pipefs", "overlay"}

// isRemoteFileSystem reports whether a file system may be on a server. Remote types are too many to list, so every
// type counts as remote unless it is known to be local.
func isRemoteFileSystem(f spec.FileSystem) bool {
	switch device := f.Device.V; {
	case f.DiskSelector.Known(), slices.Contains(localFileSystemTypes, f.FSType.V), localDevicePattern.MatchString(device):
		return false
	case strings.HasPrefix(device, "//"), !strings.HasPrefix(device, "/"):
		return true
	}
	// The device is a path: the source of a bind mount, an image file, or the config file of a client such as
	// GlusterFS.
	return !slices.Contains([]string{"none", "bind", "auto", "ext4", "xfs", "btrfs", "vfat", "squashfs", "erofs", "iso9660"}, f.FSType.V)
}

// redactedDevice returns the device of a remote file system, with credentials hidden.
func redactedDevice(f spec.FileSystem) string { return urltext.HideLogins(f.Device.V) }

// recordRealStorage records which storage the machine shares with the real cluster. There is none if RemoveRealStorage
// was called.
func (n *requestedNode) recordRealStorage(cluster *spec.Cluster, problems *problem.List) {
	if command := cluster.Spec.Backup.Command; command.Set && n.Role == spec.ControlPlane {
		problems.Noticef(command.At, "the virtual machines run backup.command, so their backups go where the real ones are")
		n.RealStorage = append(n.RealStorage, backupCommandKey)
	}
	for _, f := range n.plan.Target.System.Mounts.Items {
		if isRemoteFileSystem(f) {
			problems.Noticef(f.Device.At, "the virtual machines mount %s, as the real ones do", redactedDevice(f))
			n.RealStorage = append(n.RealStorage, redactedDevice(f))
		}
	}
}

// WarnAboutUserCode reports the user's commands, units, files, manifests and charts in one notice, because gen cannot
// tell whether they access real servers. Every file counts, because many programs run whatever they find in a
// directory.
func WarnAboutUserCode(cluster *spec.Cluster, problems *problem.List) {
	var keys []string
	var first problem.At
	note := func(key string, count int, at problem.At) {
		if count > 0 && !slices.Contains(keys, key) {
			keys = append(keys, key)
			first = first.Or(at)
		}
	}
	for _, scope := range allScopes(cluster) {
		note("commands", len(scope.Commands.All()), scope.Commands.At)
		units := slices.DeleteFunc(slices.Clone(scope.Units.Items), func(u spec.Unit) bool { return u.Name.V == clockUnitName })
		note("units", len(units), scope.Units.At)
		for _, f := range scope.Files.Items {
			if f.Path.At != f.Mode.At { // skip the files that gen adds, whose fields all have the same position
				note("files", 1, f.Path.At)
			}
		}
		for _, s := range slices.Concat(scope.CloudConfig.Items, scope.Butane.Items) {
			problems.Warnf(s.At, "if it does, use a copy of the spec without it",
				"this snippet runs under gen up as it is written, and may mount real storage or register with real servers")
		}
		if profiles.IsPath(scope.Profile.V) {
			note("the profile's files and units", 1, scope.Profile.At)
		}
	}
	note("cni.manifests", len(cluster.Spec.CNI.Manifests.Items), cluster.Spec.CNI.Manifests.At)
	note("manifests", len(cluster.Spec.Manifests.Items), cluster.Spec.Manifests.At)
	note("charts", len(cluster.Spec.Charts.Items), cluster.Spec.Charts.At)
	if len(keys) > 0 {
		problems.Noticef(first, "%s run unchanged under gen up: with their passwords and tokens they can change real servers, such as "+
			"DNS, storage or backups. Use a copy of the spec without the ones that do", strings.Join(keys, ", "))
	}
}

// warnAboutRealStorage warns that an existing machine still uses the real storage that an earlier run gave it.
func (s *upOperation) warnAboutRealStorage(m *Machine) {
	s.Print(fmt.Sprintf("warning: %s was created with -real-storage, and keeps using %s; after %s it is created without", m.Name,
		strings.Join(m.RealStorage, ", "), s.Command("down", "-delete", m.Name)))
}
