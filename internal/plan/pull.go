package plan

import (
	"slices"
	"strings"

	"muster/internal/decode"
	"muster/internal/spec"
)

// pullsAhead reports whether the machine pulls container images while it waits for kubeadm init. With images.preload it
// probably has them. On EC2 a worker's boot config has no room for their names.
func (m *machine) pullsAhead() bool {
	limit := spec.Platforms[m.Platform.V].UserDataLimit
	tight := limit > 0 && limit <= 16<<10 && !m.IsControlPlane()
	return !tight && len(m.Images.Preload.Items) == 0 && !m.Cluster.Spec.Kubernetes.DryRun.V
}

// planPulls notes the images of Kubernetes that the node runs. kubeadm pulls etcd's last, so here it comes first. The CNI
// plugin's are left out, because a new version of it must not change the boot configs of workers. They ask the rendezvous.
func (m *machine) planPulls() {
	if !m.pullsAhead() {
		return
	}
	patched, _ := m.patched(m.clusterConfiguration())
	cluster, _ := patched.(object)
	of := m.version.ImagesFor(cluster)
	var images []string
	if m.IsControlPlane() {
		images = of.ControlPlane
		slices.Reverse(images)
	}
	images = append(images, of.Everywhere...)
	// kubeadm pulls CoreDNS on a control plane. A tag that the spec names must not change the boot configs of workers either.
	if m.IsControlPlane() || decode.Inside(cluster, "dns", "imageTag") != nil {
		images = slices.DeleteFunc(images, func(image string) bool { return strings.Contains(image, "/coredns:") })
	}
	m.conf.setList("NEEDED_IMAGES", images)
}
