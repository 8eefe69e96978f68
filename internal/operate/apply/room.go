package apply

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/decode"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
)

const mebibyte = 1 << 20

var number = regexp.MustCompile(`\d+`)

// checkRoom keeps the downloads, which all machines do at once, from making their kubelets evict pods.
func (c *checker) checkRoom(m *machine) {
	const needed = 1024 // MiB for the packages and images of one version
	mebibytes := func(answer string) int {
		n, _ := strconv.Atoi(number.FindString(m.Observed[answer])) // a worker has no etcd
		return n
	}
	free := mebibytes("free")
	switch floor := m.evictsBelow(free); {
	case !m.newKubelet:
	case free < needed:
		c.plan.Refusals.Addf(m.Name, "/var/lib has %d MiB free, and a new version needs %d: make room", free, needed+floor)
	case free < needed+floor:
		c.plan.Refusals.Addf(m.Name, "/var/lib has %d MiB free, a new version needs %d, and the kubelet evicts pods below %d: make room",
			free, needed, floor)
	}
	if free, size := mebibytes("etcd-room"), mebibytes("etcd-size"); m.writesEtcd && free < size+size/2 {
		c.plan.Refusals.Addf(m.Name, "/etc/kubernetes has %d MiB free, and kubeadm copies etcd's %d MiB there: make room", free, size)
	}
}

// evictsBelow returns the next threshold of the kubelet below the MiB that are free. One that is higher is for another
// disk, or has been crossed already.
func (m *machine) evictsBelow(free int) (floor int) {
	has := decode.Free{V: change.Document([]byte(m.Observed[change.KubeletFile]), "KubeletConfiguration")}
	thresholds := m.kubeletPairs(has, "evictionHard", "eviction-hard")
	if len(thresholds) == 0 {
		thresholds = map[string]string{"nodefs.available": "10%", "imagefs.available": "15%"}
	}
	for _, signal := range []string{"nodefs.available", "imagefs.available"} {
		if threshold := int(kubeapi.Amount(thresholds[signal], m.Capacity("ephemeral-storage")) / mebibyte); threshold < free {
			floor = max(floor, threshold)
		}
	}
	return floor
}

// kubeletText returns a setting of the kubelet. Its flag wins over the key of its configuration.
func (m *machine) kubeletText(config decode.Free, key, flag string) string {
	if planned := m.Desired["flag:"+flag]; planned != "" {
		return strings.TrimPrefix(planned, "--"+flag+"=")
	}
	if value := decode.Inside(config.V, key); value != nil {
		return fmt.Sprint(value)
	}
	return ""
}

var pair = regexp.MustCompile(`([\w.-]+)[=<]([^,\s]+)`)

// kubeletPairs is kubeletText for a map.
func (m *machine) kubeletPairs(config decode.Free, key, flag string) map[string]string {
	pairs := map[string]string{}
	if m.Desired["flag:"+flag] != "" {
		for _, found := range pair.FindAllStringSubmatch(m.kubeletText(config, key, flag), -1) {
			pairs[found[1]] = found[2]
		}
		return pairs
	}
	block, _ := decode.Inside(config.V, key).(object)
	for name, value := range block {
		pairs[name] = fmt.Sprint(value)
	}
	return pairs
}

// checkFit drains a machine that becomes too small for its pods. A kubelet that starts admits them anew, and ends those
// that do not fit, whatever their disruption budgets say.
func (in *inquirer) checkFit(ctx context.Context, m *machine) error {
	if m.drains || (!m.kubeletConfig && !m.Needs(change.Kubelet)) {
		return nil
	}
	pods, err := in.PodsOn(ctx, m.Node)
	if err != nil {
		return err
	}
	lack := m.lackFor(pick.Where(pods, func(p kubeapi.Pod) bool { return !p.Ended() }), in.nextKubelet(m))
	switch {
	case lack == "":
	case !in.NoDrain && in.mayDrain(m):
		m.drains = true
		in.plan.Changes.Add(m.Name, "drain, because "+lack)
	default:
		in.plan.Warnings.Addf(m.Name, "it is not drained, and the kubelet ends some pods when it restarts, because %s", lack)
	}
	return nil
}

// lackFor says what the machine will have too little of. It is empty if all pods fit.
func (m *machine) lackFor(pods []kubeapi.Pod, next decode.Free) string {
	most := cmp.Or(kubeapi.Amount(m.kubeletText(next, "maxPods", "max-pods"), 0), 110)
	if perCore := kubeapi.Amount(m.kubeletText(next, "podsPerCore", "pods-per-core"), 0) * m.Capacity("cpu"); perCore > 0 {
		most = min(most, perCore)
	}
	if float64(len(pods)) > most {
		return fmt.Sprintf("it has more than the %.0f pods that the kubelet will allow", most)
	}
	for _, resource := range []string{"cpu", "memory", "ephemeral-storage"} {
		requested := 0.0
		for _, pod := range pods {
			requested += requestOf(pod, resource)
		}
		if reserved := m.reserved(next, resource); reserved > 0 && requested > m.Capacity(resource)-reserved {
			return "its pods request more " + resource + " than the kubelet will leave them"
		}
	}
	return ""
}

// reserved returns the part of a resource that pods cannot request. Source: GetNodeAllocatableReservation in
// pkg/kubelet/cm of 1.35.12.
func (m *machine) reserved(config decode.Free, resource string) (sum float64) {
	if cpus := m.kubeletText(config, "reservedSystemCPUs", "reserved-cpus"); resource == "cpu" && cpus != "" {
		for span := range strings.SplitSeq(cpus, ",") {
			first, last, _ := strings.Cut(span, "-")
			sum += kubeapi.Amount(cmp.Or(last, first), 0) - kubeapi.Amount(first, 0) + 1
		}
		return sum
	}
	signals := map[string]string{"memory": "memory.available", "ephemeral-storage": "nodefs.available"}
	thresholds := m.kubeletPairs(config, "evictionHard", "eviction-hard")
	if len(thresholds) == 0 && m.Capacity(resource) > 0 {
		thresholds = map[string]string{"memory.available": "100Mi", "nodefs.available": "10%"}
	}
	sum = kubeapi.Amount(thresholds[signals[resource]], m.Capacity(resource))
	sum += kubeapi.Amount(m.kubeletPairs(config, "systemReserved", "system-reserved")[resource], 0)
	sum += kubeapi.Amount(m.kubeletPairs(config, "kubeReserved", "kube-reserved")[resource], 0)
	for name := range m.Object.Status.Capacity {
		if resource == "memory" && strings.HasPrefix(name, "hugepages-") {
			sum += m.Capacity(name)
		}
	}
	return sum
}

// requestOf returns what the kubelet counts for a pod: its own request, or else all that runs together, or its largest
// init container.
func requestOf(pod kubeapi.Pod, resource string) float64 {
	overhead := kubeapi.Amount(pod.Spec.Overhead[resource], 0)
	if own, has := pod.Spec.Resources.Requests[resource]; has {
		return kubeapi.Amount(own, 0) + overhead
	}
	var together, peak float64
	for _, c := range pod.Spec.InitContainers {
		request := kubeapi.Amount(c.Resources.Requests[resource], 0)
		peak = max(peak, together+request)
		if c.RestartPolicy == "Always" {
			together += request
		}
	}
	for _, c := range pod.Spec.Containers {
		together += kubeapi.Amount(c.Resources.Requests[resource], 0)
	}
	return max(together, peak) + overhead
}
