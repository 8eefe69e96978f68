package rolling

import (
	"context"
	"net/http"
	"path"
	"slices"
	"strings"

	"muster/internal/operate/kubeapi"
)

// PersistentVolume is the subset of a PersistentVolume that tells where its data is.
type PersistentVolume struct {
	Metadata kubeapi.Metadata
	Spec     struct {
		Local, HostPath *struct{}
		ClaimRef        struct{ Namespace, Name string }
		NodeAffinity    struct{ Required kubeapi.NodeSelector }
	}
	Status struct{ Phase string }
}

// IsDirectory reports whether the volume is a path on a node. Its data is then on the node of the pod that uses it,
// even if its node affinity allows other nodes.
func (v PersistentVolume) IsDirectory() bool { return v.Spec.Local != nil || v.Spec.HostPath != nil }

// IsUsedBy reports whether a pod has the volume's claim.
func (v PersistentVolume) IsUsedBy(pod kubeapi.Pod) bool {
	for _, volume := range pod.Spec.Volumes {
		if pod.Metadata.Namespace == v.Spec.ClaimRef.Namespace && volume.PersistentVolumeClaim.ClaimName == v.Spec.ClaimRef.Name {
			return true
		}
	}
	return false
}

// listClaimedVolumes returns the volumes that are bound to a pod's claims.
func (d *Drainer) listClaimedVolumes(ctx context.Context, pod kubeapi.Pod) (volumes []PersistentVolume, err error) {
	for _, source := range pod.Spec.Volumes {
		if source.PersistentVolumeClaim.ClaimName == "" {
			continue
		}
		volume, err := d.getClaimedVolume(ctx, pod.Metadata.Namespace, source.PersistentVolumeClaim.ClaimName)
		if err != nil && !kubeapi.HasStatusCode(err, http.StatusNotFound) {
			return nil, err
		}
		if volume != nil {
			volumes = append(volumes, *volume)
		}
	}
	return volumes, nil
}

// getClaimedVolume returns nil if the claim is not bound.
func (d *Drainer) getClaimedVolume(ctx context.Context, namespace, name string) (volume *PersistentVolume, err error) {
	var claim struct{ Spec struct{ VolumeName string } }
	err = d.API.Get(ctx, "/api/v1/namespaces/"+namespace+"/persistentvolumeclaims/"+name, &claim)
	if err != nil || claim.Spec.VolumeName == "" {
		return nil, err
	}
	err = d.API.Get(ctx, "/api/v1/persistentvolumes/"+claim.Spec.VolumeName, &volume)
	return volume, err
}

// systemDirectories hold no application's data: they are empty after each boot, or belong to the OS. Pods mount
// them for the time zone, certificates or kernel modules.
var systemDirectories = []string{"/dev", "/proc", "/sys", "/run", "/var/run", "/etc", "/usr", "/lib", "/lib64"}

// isSystemPath also matches the kubelet's directory, in which CSI plugins keep their sockets. It goes by the name,
// because --root-dir can move that directory.
func isSystemPath(hostPath string) bool {
	hostPath = path.Clean(hostPath) + "/"
	isBelow := func(top string) bool { return strings.HasPrefix(hostPath, top+"/") }
	return slices.ContainsFunc(systemDirectories, isBelow) || strings.Contains(hostPath, "/kubelet/")
}

// WritableHostPaths returns the hostPath volumes in which a pod can store persistent data.
func WritableHostPaths(pod kubeapi.Pod) (paths []string) {
	writes := map[string]bool{}
	for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		for _, mount := range c.VolumeMounts {
			writes[mount.Name] = writes[mount.Name] || !mount.ReadOnly
		}
	}
	for _, volume := range pod.Spec.Volumes {
		host := volume.HostPath
		holdsData := host.Type == "BlockDevice" || (!isSystemPath(host.Path) && host.Type != "Socket" && host.Type != "CharDevice")
		if host.Path != "" && writes[volume.Name] && holdsData {
			paths = append(paths, host.Path)
		}
	}
	return paths
}
