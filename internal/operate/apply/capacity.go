package apply

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/decode"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

const mebibyte = 1 << 20

var number = regexp.MustCompile(`\d+`)

// numberIn returns the first number of a machine's answer, or 0.
func numberIn(answer string) int {
	n, _ := strconv.Atoi(number.FindString(answer))
	return n
}

// downloadMargin is the MiB above the kubelet's threshold at which a machine stops a download.
const downloadMargin = 32

// diskFloor returns the variable disk_floor of templates/scripts/room.sh.
func (m *machine) diskFloor() string {
	return strconv.Itoa(m.evictsBelow(numberIn(m.Observed["free"])) + downloadMargin)
}

func (m *machine) floorOfCalls() string {
	return session.FormatBashArrays(map[string][]string{"disk_floor": {m.diskFloor()}})
}

// roomNeeded returns the MiB of the downloads whose size is known, and the subject and verb for a message.
func (m *machine) roomNeeded() (int, string) {
	const version = 1024 // its packages and images
	switch hasUpdates := m.patches && m.updates.size > 0; {
	case m.newKubelet && hasUpdates:
		return version + m.updates.size, "a new version and the updates need"
	case m.newKubelet:
		return version, "a new version needs"
	case hasUpdates:
		return m.updates.size + downloadMargin, "the updates need"
	}
	return 0, ""
}

// checkRoom keeps the downloads, which all machines do at once, from making their kubelets evict pods.
func (c *checker) checkRoom(m *machine) {
	needed, need := m.roomNeeded()
	free := numberIn(m.Observed["free"])
	switch floor := m.evictsBelow(free); {
	case m.Object.Status.Conditions.IsTrue("DiskPressure") && c.jobs.downloads(m):
		c.plan.Refusals.Add(code.NodePressure, m.Name,
			"it has DiskPressure, so a download would make the kubelet evict pods: free up disk space, or apply "+
				"only to the other machines")
	case free < needed:
		c.plan.Refusals.Addf(code.DiskSpaceLow, m.Name, "/var/lib has %d MiB free, and %s %d: free up disk space", free, need, needed+floor)
	case free < needed+floor:
		c.plan.Refusals.Addf(code.DiskSpaceLow, m.Name,
			"/var/lib has %d MiB free, %s %d, and the kubelet evicts pods below %d: free up disk space",
			free, need, needed, floor)
	}
	if free, size := numberIn(m.Observed["etcd-room"]), numberIn(m.Observed["etcd-size"]); m.writesEtcd && free < size+size/2 {
		c.plan.Refusals.Addf(code.DiskSpaceLow, m.Name,
			"/etc/kubernetes has %d MiB free, and kubeadm copies etcd's %d MiB there: free up disk space",
			free, size)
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
	soft := m.kubeletPairs(has, "evictionSoft", "eviction-soft")
	const node, images = "nodefs.available", "imagefs.available"
	for _, written := range []string{thresholds[node], thresholds[images], soft[node], soft[images]} {
		if threshold := int(kubeapi.ParseQuantity(written, m.Capacity("ephemeral-storage")) / mebibyte); threshold < free {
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
func (in *preflight) checkFit(ctx context.Context, m *machine) error {
	if m.drains || (!m.kubeletConfig && !m.Needs(change.Kubelet) && !m.RecountsHugePages()) {
		return nil
	}
	pods, err := in.ListPodsOnNode(ctx, m.Node)
	if err != nil {
		return err
	}
	lack := m.lackFor(pick.Where(pods, func(p kubeapi.Pod) bool { return !p.IsFinished() }), in.nextKubelet(m))
	switch {
	case lack == "":
	case !in.NoDrain && in.mayDrain(m):
		m.drains = true
		in.plan.Changes.Add(m.Name, "drain, because "+lack)
	default:
		in.plan.Warnings.Addf(code.PodsEvicted, m.Name,
			"it is not drained, and the kubelet terminates some pods when it restarts, because %s", lack)
	}
	return nil
}

// lackFor says what the machine will have too little of. It is empty if all pods fit.
func (m *machine) lackFor(pods []kubeapi.Pod, next decode.Free) string {
	most := cmp.Or(kubeapi.ParseQuantity(m.kubeletText(next, "maxPods", "max-pods"), 0), 110)
	if perCore := kubeapi.ParseQuantity(m.kubeletText(next, "podsPerCore", "pods-per-core"), 0) * m.Capacity("cpu"); perCore > 0 {
		most = min(most, perCore)
	}
	if float64(len(pods)) > most {
		return fmt.Sprintf("it has more than the %.0f pods that the kubelet will allow", most)
	}
	for _, resource := range []string{"cpu", "memory", "ephemeral-storage"} {
		requested := 0.0
		for _, pod := range pods {
			requested += pod.ResourceRequest(resource)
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
			sum += kubeapi.ParseQuantity(cmp.Or(last, first), 0) - kubeapi.ParseQuantity(first, 0) + 1
		}
		return sum
	}
	signals := map[string]string{"memory": "memory.available", "ephemeral-storage": "nodefs.available"}
	thresholds := m.kubeletPairs(config, "evictionHard", "eviction-hard")
	if len(thresholds) == 0 && m.Capacity(resource) > 0 {
		thresholds = map[string]string{"memory.available": "100Mi", "nodefs.available": "10%"}
	}
	sum = kubeapi.ParseQuantity(thresholds[signals[resource]], m.Capacity(resource))
	sum += kubeapi.ParseQuantity(m.kubeletPairs(config, "systemReserved", "system-reserved")[resource], 0)
	sum += kubeapi.ParseQuantity(m.kubeletPairs(config, "kubeReserved", "kube-reserved")[resource], 0)
	for name := range m.Object.Status.Capacity {
		if resource == "memory" && strings.HasPrefix(name, "hugepages-") {
			sum += m.Capacity(name)
		}
	}
	if resource == "memory" && m.RecountsHugePages() { // of the usual size
		sum += float64(numberIn(m.NewHugePages()))*2*mebibyte - m.Capacity("hugepages-2Mi")
	}
	return sum
}
