package plan

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/shell"
	"muster/internal/decode"
	"muster/internal/node"
	"muster/internal/spec"
)

// planFileSystems plans the /etc/fstab lines for system.mounts. With nofail, a machine still boots if a disk is
// missing, so that users can log in. If the missing disk holds data of the container runtime or the kubelet, that
// service stays stopped rather than starting afresh in the empty mount point.
//
// Unlike a mount unit, fstab follows symbolic links, such as /srv on Fedora CoreOS. The kubelet requires no other
// mounts, because one failed disk would then stop all pods of the node.
func (m *machine) planFileSystems() {
	mounts := sortInMountOrder(m.System.Mounts.Items)
	if len(mounts) == 0 {
		return
	}
	var lines, blank []string
	for _, f := range mounts {
		options := append(decode.Strings(f.Options), "nofail", "x-systemd.before=kubelet.service")
		check := 0
		if !hasMountOption(f, "bind", "rbind") && (strings.HasPrefix(f.Device.V, "/dev/") || strings.Contains(f.FstabSource(), "=")) {
			check = 2 // fsck checks it after the root file system
		}
		dir := strings.ReplaceAll(f.Path.V, `\`, `\134`)
		lines = append(lines, fmt.Sprintf("%s %s %s %s 0 %d", f.FstabSource(), dir, f.FSType.V, strings.Join(options, ","), check))
		if f.Format.V && f.Device.Set {
			blank = append(blank, f.Device.V)
		}
	}
	m.conf.setList("MOUNTS", lines)
	m.conf.setList("MOUNTS_FORMAT", blank)
	needs := func(service, dirs string) {
		m.addUnit(node.Unit{Name: service, At: m.System.Mounts.At,
			DropIns: []node.DropIn{{Name: "20-muster-mounts.conf", Contents: "[Unit]\nRequiresMountsFor=" + dirs + "\n"}}})
	}
	needs("kubelet.service", "/var/lib/kubelet /var/lib/etcd")
	for _, service := range m.runtime.services() {
		needs(service, strings.Join(append([]string{"/var/lib/containerd /var/lib/docker /var/lib/containers"},
			m.customRuntimeDataDirs()...), " "))
	}
}

func hasMountOption(f spec.FileSystem, options ...string) bool {
	return slices.ContainsFunc(decode.Strings(f.Options), func(option string) bool { return slices.Contains(options, option) })
}

// sortInMountOrder sorts file systems by path, with bind mounts last. A mount always follows the mounts that contain
// its mount point, or its source directory or image file.
func sortInMountOrder(mounts []spec.FileSystem) (ordered []spec.FileSystem) {
	mounts = slices.SortedFunc(slices.Values(mounts), func(a, b spec.FileSystem) int { return strings.Compare(a.Path.V, b.Path.V) })
	seen := map[string]bool{}
	var add func(spec.FileSystem)
	add = func(f spec.FileSystem) {
		if seen[f.Path.V] {
			return
		}
		seen[f.Path.V] = true
		for _, outer := range mounts {
			if strings.HasPrefix(f.Path.V, outer.Path.V+"/") || strings.HasPrefix(f.Device.V+"/", outer.Path.V+"/") {
				add(outer)
			}
		}
		ordered = append(ordered, f)
	}
	for _, binds := range []bool{false, true} {
		for _, f := range mounts {
			if hasMountOption(f, "bind", "rbind") == binds {
				add(f)
			}
		}
	}
	return ordered
}

// bootTimeMounts returns the file systems without the option noauto, in mount order.
func (m *machine) bootTimeMounts() []spec.FileSystem {
	return slices.DeleteFunc(sortInMountOrder(m.System.Mounts.Items), func(f spec.FileSystem) bool { return hasMountOption(f, "noauto") })
}

// mountDependencyLines returns Wants= and After= lines for a unit, so that each start of the unit retries missing
// mounts. The unit runs even if a mount fails.
func (m *machine) mountDependencyLines() string {
	var units []string
	for _, f := range m.bootTimeMounts() {
		units = append(units, spec.EscapeSystemdPath(f.Path.V)+".mount")
	}
	if len(units) == 0 {
		return ""
	}
	return fmt.Sprintf("Wants=%[1]s\nAfter=%[1]s\n", strings.Join(units, " "))
}

// mountCheckScript returns bash lines that fail unless the file systems that the command mentions are mounted. The
// lines try to mount them first, because systemd uses a different unit name for a mount whose path contains a symlink,
// such as /mnt on Fedora CoreOS.
func (m *machine) mountCheckScript(command string) (lines string) {
	for _, f := range m.bootTimeMounts() {
		if regexp.MustCompile(`(^|[\s"'=>])` + regexp.QuoteMeta(f.Path.V) + `($|[\s"'/;&|)])`).MatchString(command) {
			lines += fmt.Sprintf("mountpoint -q %[1]s || { mount %[1]s && mountpoint -q %[1]s; } ||\n"+
				"  { echo %[1]s is not mounted >&2; exit 1; }\n", shell.QuoteIfNeeded(f.Path.V))
		}
	}
	return lines
}

// customRuntimeDataDirs returns the container runtime's data directories that the spec sets, quoted for a systemd
// unit.
func (m *machine) customRuntimeDataDirs() []string {
	var roots []string
	for _, value := range []any{decode.Inside(m.Containerd.Config.V, "root"), decode.Inside(m.Docker.Daemon.V, "data-root"),
		decode.Inside(m.CRIO.Config.V, "crio", "root")} {
		if root, _ := value.(string); strings.HasPrefix(root, "/") {
			roots = append(roots, fmt.Sprintf("%q", strings.ReplaceAll(root, "%", "%%")))
		}
	}
	return roots
}
