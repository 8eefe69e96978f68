package spec

import (
	"path"
	"slices"
	"strings"

	"muster/internal/kube"
)

// Mount is a host file or directory that a control plane component needs in its container, at the same path.
type Mount struct {
	// Flag is the first flag that refers to the path.
	Flag string
	Path string
	// Type is the pathType of the volume: File, Directory or DirectoryOrCreate.
	Type     string
	ReadOnly bool
	// Missing is true for a directory that the component writes to and that OS images do not include.
	Missing bool
}

// ComponentMounts returns the mounts that the flags of control plane components require, by the component's key in
// ClusterConfiguration. readFile reads a file next to the spec.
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

// requiredMounts returns the mounts that a component's flags require, except for paths that kubeadm or the spec's
// extraVolumes already mount. A file is mounted only if every control plane has it, because the kubelet does not start
// a pod with a missing volume.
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

// visitReferencedPaths calls add for each file and socket that a config file refers to. It follows references
// recursively, for example into a webhook's kubeconfig.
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

// splitCertKeyPaths returns the two paths in a flag value of the form CERTIFICATE,KEY:NAMES.
func splitCertKeyPaths(value string) []string {
	files, _, _ := strings.Cut(value, ":")
	return strings.Split(files, ",")
}

// mountForPath returns the mount that a component needs to access a path. needed is false if no mount should be added.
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
		if v.canMountWholeDir(c, dir) { // With the directory mounted, the component also sees the file after it is replaced.
			m.Path, m.Type = dir, "Directory"
		}
	case kube.UsesDir:
		m = Mount{Path: file, Type: "DirectoryOrCreate", Missing: !slices.Contains(usualFolders, file)}
	case kube.WritesFile:
		m = Mount{Path: dir, Type: "DirectoryOrCreate", Missing: !slices.Contains(usualFolders, dir)}
	case kube.DialsSocket:
		if slices.Contains(usualFolders, dir) { // A shared directory would expose unrelated sockets.
			return m, false
		}
		m = Mount{Path: dir, Type: "DirectoryOrCreate", ReadOnly: true}
	}
	return m, m.Path != "/" && !v.isMountedByPatch(c, m.Path)
}

// canMountWholeDir reports whether a directory may be mounted in place of a single file in it. The directory must not
// contain files that the component should not see, or any of the spec's volumes.
func (v *validator) canMountWholeDir(c component, dir string) bool {
	shared := slices.Contains(usualFolders, dir) || inTree(v.Spec.Kubernetes.CertificatesDir.V, dir) ||
		inTree(dir, v.Spec.Kubernetes.CertificatesDir.V) || inTree(dir, "/root") || inTree(dir, "/home") ||
		slices.ContainsFunc(osImageDirs, func(known string) bool { return inTree(dir, known) })
	return !shared && !slices.ContainsFunc(v.volumes(c.block).Items(), func(volume Free) bool {
		return inTree(path.Clean(volume.Text("mountPath")), dir)
	})
}

// isMountedByPatch reports whether a kubeadm patch for the component's pod mounts a path.
func (v *validator) isMountedByPatch(c component, place string) bool {
	return v.patchesPods() && slices.ContainsFunc(v.targets, func(t Target) bool {
		return t.IsControlPlane() && slices.ContainsFunc(t.AllFiles(), func(f File) bool {
			return strings.HasPrefix(path.Base(f.Path.V), c.name) && strings.Contains(v.fileContents(f), place)
		})
	})
}

// addMount adds a mount to the list, without duplicating paths. A path becomes writable if any flag writes to it.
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
