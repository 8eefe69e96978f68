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

// storagePorts are the usual ports of storage servers. The spec does not show all that would write to them: a volume of
// a restored pod, a manifest, a command, or the API server's flag etcd-servers.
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

// MatchExistingStorage leaves as much of the real cluster's storage in a spec as machines were made with. All control planes
// share backup.command, so it stays only if each of them has it.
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

// RemoveRealStorage takes out of a spec what would make virtual machines write to the real cluster's storage.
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

// removeRemoteMountUnits takes out the units that mount a server, with their automounts and the entries that only enable or
// change them.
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

// parseMountUnit returns the device and the type that a mount unit and its drop-ins name.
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

// localFileSystemTypes are the kinds of file systems that have their data in the machine, whatever their device is called.
var localFileSystemTypes = []string{"tmpfs", "ramfs", "hugetlbfs", "bpf", "cgroup", "cgroup2", "debugfs", "tracefs", "configfs",
	"securityfs",
	"binfmt_misc", "proc", "sysfs", "devpts", "mqueue", "nfsd", "rpc_pipefs", "overlay"}

// isRemoteFileSystem reports whether a file system may be on a server. There are too many kinds of those to list, so every kind
// counts that is not known to be in the machine.
func isRemoteFileSystem(f spec.FileSystem) bool {
	switch device := f.Device.V; {
	case f.DiskSelector.Known(), slices.Contains(localFileSystemTypes, f.FSType.V), localDevicePattern.MatchString(device):
		return false
	case strings.HasPrefix(device, "//"), !strings.HasPrefix(device, "/"):
		return true
	}
	// The device is a path: that of a bind mount or an image, or the configuration of a client such as GlusterFS.
	return !slices.Contains([]string{"none", "bind", "auto", "ext4", "xfs", "btrfs", "vfat", "squashfs", "erofs", "iso9660"}, f.FSType.V)
}

// redactedDevice returns the device of a remote file system without a login.
func redactedDevice(f spec.FileSystem) string { return urltext.HideLogins(f.Device.V) }

// recordRealStorage notes what a machine shares with the real ones because RemoveRealStorage was not called.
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

// WarnAboutUserCode gives one notice for all that gen cannot see into. Every file counts, because too many programs run what
// they find in a folder.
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
			if f.Path.At != f.Mode.At { // the files that gen adds have one place for both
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

// warnAboutRealStorage names what a machine shares with the real ones since an earlier run.
func (s *upOperation) warnAboutRealStorage(m *Machine) {
	s.Print(fmt.Sprintf("warning: %s was created with -real-storage, and keeps using %s; after %s it is created without", m.Name,
		strings.Join(m.RealStorage, ", "), s.Command("down", "-delete", m.Name)))
}
