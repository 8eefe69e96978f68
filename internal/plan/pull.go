package plan

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/decode"
	"muster/internal/spec"
	"muster/templates"
)

// prePullsImages reports whether the machine pulls container images before kubeadm or the kubelet needs them.
// Pre-pulling is skipped with images.preload, which probably provides the images. It is also skipped on EC2 workers,
// whose user-data has no space for the image names.
func (m *machine) prePullsImages() bool {
	tight := m.hasLittleRoom() && !m.IsControlPlane()
	return !tight && len(m.Images.Preload.Items) == 0 && !m.Cluster.Spec.Kubernetes.DryRun.V
}

func (m *machine) hasLittleRoom() bool {
	limit := spec.Platforms[m.Platform.V].UserDataLimit
	return limit > 0 && limit <= 16<<10
}

// overtakenSteps follow the packages, but may run while containerd pulls images. None of them restarts the machine, runs
// something of the user's, or changes where images come from or where they are stored.
var overtakenSteps = []string{"extra-modules", "holds-apt", "modules", "sysctl", "clock", "firewall-ports", "firewall-table",
	"firewall-handover", "firewall-rules", "offload", "root-disk", "ssh-ports", "rendezvous", "runtime-containerd", "virtual-ip",
	"provider-id", "kubelet", "pull-ahead", "kubeadm-images", "manifest-images", "chart-images"}

// planEarlyPulls lists the images that the machine pulls while apt unpacks Kubernetes' packages, if its steps allow that.
func (m *machine) planEarlyPulls(steps []templates.Step) {
	packages := slices.IndexFunc(steps, func(s templates.Step) bool { return s.Name == "packages-apt" })
	if packages < 0 || !m.prePullsImages() || m.hasLittleRoom() {
		return
	}
	for _, s := range steps[packages+1:] {
		if s.Phase == "prepare" && !slices.Contains(overtakenSteps, s.Name) {
			return
		}
	}
	if !m.IsControlPlane() {
		m.conf.setList("EARLY_IMAGES", m.workerImages())
		return
	}
	images := m.version.ImagesFor(m.patchedClusterConfiguration())
	m.conf.setList("EARLY_IMAGES", pick.Without(images.ControlPlane, images.Guessed))
}

// planImagePrePulls lists the images to pre-pull that the machine cannot discover itself. A control plane discovers
// images from kubeadm and the CNI plugin's manifests. A worker gets the CNI plugin's images from the rendezvous,
// because upgrading the plugin must not change the workers' boot configs.
//
// Every worker pulls CoreDNS, because any of them may run it, and a kubelet pulls one image at a time.
//
// Without crictl, the scripts call the CRI with curl, because ctr would show passwords in its arguments.
func (m *machine) planImagePrePulls() {
	if !m.prePullsImages() {
		return
	}
	if m.IsControlPlane() {
		m.conf.setList("OPERATOR_IMAGES", m.calicoImages())
		return
	}
	m.conf.setList("NEEDED_IMAGES", m.workerImages())
}

func (m *machine) patchedClusterConfiguration() object {
	patched, _ := m.patched(m.clusterConfiguration())
	cluster, _ := patched.(object)
	return cluster
}

func (m *machine) workerImages() []string {
	cluster := m.patchedClusterConfiguration()
	images := m.version.ImagesFor(cluster).Everywhere
	// A CoreDNS tag in the spec must not change the workers' boot configs either.
	if decode.Inside(cluster, "dns", "imageTag") != nil {
		images = slices.DeleteFunc(images, func(image string) bool { return strings.Contains(image, "/coredns:") })
	}
	return images
}

// calicoChartVersionPattern matches the version at the end of a Calico chart reference, and captures its minor and
// patch numbers.
var calicoChartVersionPattern = regexp.MustCompile(`[-:]v?(3\.(\d{1,3})\.(\d{1,3}))(\.tgz)?$`)

// calicoImages returns the images that Calico's operator must start before the pod network works. It returns nil for
// another CNI plugin, for a release whose images are unknown, and if the Helm values select other images. Source:
// pkg/components of tigera/operator 1.30 to 1.42.
func (m *machine) calicoImages() []string {
	releases := m.Cluster.Spec.CNI.Releases()
	if !m.Cluster.Spec.CNI.Calico.Known() || len(releases) == 0 {
		return nil
	}
	version := calicoChartVersionPattern.FindStringSubmatch(releases[len(releases)-1].Chart.V)
	if version == nil || m.chart.getString("tigeraOperator", "version") != "" {
		return nil
	}
	for _, key := range []string{"registry", "imagePath", "imagePrefix", "variant"} {
		if m.chart.getString("installation", key) != "" {
			return nil
		}
	}
	minor, _ := strconv.Atoi(version[2]) // the pattern matches only digits
	patch, _ := strconv.Atoi(version[3])
	if minor < 26 || minor > 32 {
		return nil
	}
	registry := "quay.io"
	if minor < 30 || (minor == 30 && patch < 4) {
		registry = "docker.io"
	}
	var images []string
	for _, name := range []string{"cni", "node", "typha"} {
		images = append(images, registry+"/calico/"+name+":v"+version[1])
	}
	return images
}
