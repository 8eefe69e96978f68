package rolling

import (
	"context"
	"net/http"
	"path"
	"regexp"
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

// systemPaths match the paths that are empty after each boot, or belong to the OS. Pods mount them for the time zone,
// certificates, sockets or kernel modules. Most of /usr is not listed, because people keep data in /usr/local, or in a
// directory of the same name as in their image, such as /usr/share/nginx/html.
var systemPaths = regexp.MustCompile(`^/(dev|proc|sys|(var/)?run|etc|(usr/(local/)?)?(s?bin|lib|lib64|libexec|include)|` +
	`usr/src/(linux|kernels)[^/]*|usr/(local/)?share/(zoneinfo|ca-certificates|fonts))(/|$)`)

// diskPaths match the disks among systemPaths, and the places at which disks are mounted.
var diskPaths = regexp.MustCompile(`^/(dev/(sd|vd|xvd|nvme|md|dm-|mmcblk|disk/|mapper/)|(var/)?run/(media|mnt|mounts?)(/|$))`)

// kubeletPaths match the kubelet's own files below its root directory, in which CSI plugins keep their sockets.
var kubeletPaths = regexp.MustCompile(`^(/(pods|plugins|plugins_registry|device-plugins|pod-resources)(/|$)|$)`)

// holdsData errs towards data: a pod that stays needlessly is named in the plan, and one that leaves its data is not.
func holdsData(hostPath, kind string, kubeletRoots []string) bool {
	hostPath = path.Clean(hostPath)
	isKubelets := func(root string) bool {
		rest, isBelow := strings.CutPrefix(hostPath, path.Clean(root))
		return isBelow && kubeletPaths.MatchString(rest)
	}
	switch {
	case kind == "Socket", kind == "CharDevice":
		return false
	case kind == "BlockDevice", diskPaths.MatchString(hostPath):
		return true
	case kind == "DirectoryOrCreate" && strings.HasPrefix(hostPath, "/etc/"): // the pod's own directory, such as /etc/pihole
		return true
	}
	return !systemPaths.MatchString(hostPath) && !slices.ContainsFunc(kubeletRoots, isKubelets)
}

// WritableHostPaths returns the hostPath volumes in which a pod can store persistent data.
func WritableHostPaths(pod kubeapi.Pod, kubeletRoots []string) (paths []string) {
	writes := map[string]bool{}
	for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		for _, mount := range c.VolumeMounts {
			writes[mount.Name] = writes[mount.Name] || !mount.ReadOnly
		}
	}
	for _, volume := range pod.Spec.Volumes {
		host := volume.HostPath
		if host.Path != "" && writes[volume.Name] && holdsData(host.Path, host.Type, kubeletRoots) {
			paths = append(paths, host.Path)
		}
	}
	return paths
}
