package spec

import (
	"path"
	"slices"
	"strings"

	"muster/internal/kube"
)

// Mount is a file or folder of the machine that a control plane program needs in its container, at the same path.
type Mount struct {
	// Flag is the first flag that names it.
	Flag string
	Path string
	// Type is the pathType of the volume: File, Directory or DirectoryOrCreate.
	Type     string
	ReadOnly bool
	// Missing is true for a folder into which the program writes, and that images do not have.
	Missing bool
}

// ComponentMounts returns what the flags of control plane programs need mounted, by the program's block in ClusterConfiguration.
// readFile reads a file next to the spec.
func (c *Cluster) ComponentMounts(controlPlanes []Target, readFile func(string) ([]byte, error)) map[string][]Mount {
	v := &validator{Cluster: c, facts: Facts{ReadFile: readFile}, targets: controlPlanes}
	out := map[string][]Mount{}
	for _, component := range v.components() {
		if mounts := v.requiredMounts(component); len(mounts) > 0 {
			out[component.block] = mounts
		}
	}
	return out
}

// requiredMounts returns what the flags of a program need, but for what kubeadm or the spec's own extraVolumes mount already. A file is
// among them only if every control plane has it, since the kubelet does not start a program with a volume that is missing.
func (v *validator) requiredMounts(c component) (out []Mount) {
	if c.block == "" {
		return nil
	}
	add := func(flag, file string, use kube.PathUse) {
		if m, needed := v.mountForPath(c, file, use); needed {
			m.Flag = flag
			out = addMount(out, m)
		}
	}
	for _, arg := range c.args.Entries {
		switch use := kube.FlagPathUse(arg.Key); use {
		case "":
		case kube.ReadsKeyPair:
			for _, file := range splitCertKeyPaths(arg.Value.V) {
				add(arg.Key, file, kube.ReadsFile)
			}
		default:
			add(arg.Key, arg.Value.V, use)
		}
	}
	v.forEachComponentConfigFile(c, func(flag string, config File, t Target) {
		at, _ := c.args.Get(flag)
		v.visitReferencedPaths(config, at.V, t, func(file string, use kube.PathUse) { add(flag, file, use) })
	})
	return out
}

// visitReferencedPaths calls add with what a configuration names, and with what the files that it names do, such as a webhook's kubeconfig.
func (v *validator) visitReferencedPaths(config File, at string, t Target, add func(string, kube.PathUse)) {
	seen := map[string]bool{}
	var read func(config File, at string)
	read = func(config File, at string) {
		seen[config.Path.V] = true
		files, sockets := v.findReferencedPaths(config, at)
		for _, socket := range sockets {
			add(socket, kube.DialsSocket)
		}
		for _, file := range files {
			add(file, kube.ReadsFile)
			for _, inner := range t.AllFiles() {
				if inner.Path.V == file && !seen[file] {
					read(inner, file)
				}
			}
		}
	}
	read(config, at)
}

// splitCertKeyPaths returns the two files of CERTIFICATE,KEY:NAMES.
func splitCertKeyPaths(value string) []string {
	files, _, _ := strings.Cut(value, ":")
	return strings.Split(files, ",")
}

// mountForPath returns the mount through which a program reaches a path, if it needs one.
func (v *validator) mountForPath(c component, file string, use kube.PathUse) (m Mount, needed bool) {
	if !path.IsAbs(file) || v.seesItself(c, file) {
		return m, false
	}
	file = path.Clean(file)
	dir := path.Dir(file)
	switch use {
	case kube.ReadsFile:
		if slices.ContainsFunc(v.targets, func(t Target) bool { return t.IsControlPlane() && !v.mayHaveFile(t, file) }) {
			return m, false
		}
		m = Mount{Path: file, Type: "File", ReadOnly: true}
		if v.canMountWholeDir(c, dir) { // the program then also finds a file that took the place of the first one
			m.Path, m.Type = dir, "Directory"
		}
	case kube.UsesDir:
		m = Mount{Path: file, Type: "DirectoryOrCreate", Missing: !slices.Contains(usualFolders, file)}
	case kube.WritesFile:
		m = Mount{Path: dir, Type: "DirectoryOrCreate", Missing: !slices.Contains(usualFolders, dir)}
	case kube.DialsSocket:
		if slices.Contains(usualFolders, dir) { // it has sockets that are not for the program
			return m, false
		}
		m = Mount{Path: dir, Type: "DirectoryOrCreate", ReadOnly: true}
	}
	return m, m.Path != "/" && !v.isMountedByPatch(c, m.Path)
}

// canMountWholeDir reports whether a folder may be mounted for one file in it: it has nothing that the program must not see, and no
// volume of the spec is inside it.
func (v *validator) canMountWholeDir(c component, dir string) bool {
	shared := slices.Contains(usualFolders, dir) || inTree(v.Spec.Kubernetes.CertificatesDir.V, dir) ||
		inTree(dir, v.Spec.Kubernetes.CertificatesDir.V) || inTree(dir, "/root") || inTree(dir, "/home") ||
		slices.ContainsFunc(osImageDirs, func(known string) bool { return inTree(dir, known) })
	return !shared && !slices.ContainsFunc(v.volumes(c.block).Items(), func(volume Free) bool {
		return inTree(path.Clean(volume.Text("mountPath")), dir)
	})
}

// isMountedByPatch reports whether a patch of kubeadm's own for the program's pod mounts a path.
func (v *validator) isMountedByPatch(c component, place string) bool {
	return v.patchesPods() && slices.ContainsFunc(v.targets, func(t Target) bool {
		return t.IsControlPlane() && slices.ContainsFunc(t.AllFiles(), func(f File) bool {
			return strings.HasPrefix(path.Base(f.Path.V), c.name) && strings.Contains(v.fileContents(f), place)
		})
	})
}

// addMount adds a mount to a list in which each path is once. What one flag only reads, another may write.
func addMount(list []Mount, m Mount) []Mount {
	for i, known := range list {
		if known.Path == m.Path {
			if !m.ReadOnly {
				list[i].ReadOnly = false
				list[i].Type = m.Type
				list[i].Missing = m.Missing
			}
			return list
		}
		if m.ReadOnly && known.Type != "File" && inTree(m.Path, known.Path) {
			return list
		}
	}
	return append(list, m)
}
