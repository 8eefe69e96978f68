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

var numberPattern = regexp.MustCompile(`\d+`)

// firstNumber returns the first decimal number in a machine's output, or 0.
func firstNumber(answer string) int {
	n, _ := strconv.Atoi(numberPattern.FindString(answer))
	return n
}

// downloadMarginMiB is the safety margin above the kubelet's eviction threshold. A machine aborts a download when its
// free disk space falls into this margin.
const downloadMarginMiB = 32

// minFreeDiskMiB returns the free disk space at which the machine aborts a download. It is the value of disk_floor in
// templates/scripts/room.sh.
func (m *comparedMachine) minFreeDiskMiB() string {
	return strconv.Itoa(m.diskEvictionThreshold(firstNumber(m.Observed["free"])) + downloadMarginMiB)
}

func (m *comparedMachine) diskFloorAssignment() string {
	return session.FormatBashArrays(map[string][]string{"disk_floor": {m.minFreeDiskMiB()}})
}

// diskSpaceNeeded returns the MiB needed by the downloads whose size is known. The second result is a phrase for
// messages, such as "the updates need".
func (m *comparedMachine) diskSpaceNeeded() (int, string) {
	const version = 1024 // MiB for the packages and images of a Kubernetes version
	switch hasUpdates := m.getsOSUpdates && m.updates.size > 0; {
	case m.installsKubelet && hasUpdates:
		return version + m.updates.size, "a new version and the updates need"
	case m.installsKubelet:
		return version, "a new version needs"
	case hasUpdates:
		return m.updates.size + downloadMarginMiB, "the updates need"
	}
	return 0, ""
}

// checkDiskSpace refuses the run if a machine lacks the disk space for its downloads or for kubeadm's copy of etcd.
// All machines download at the same time, so full disks would make all kubelets evict pods.
func (c *planChecker) checkDiskSpace(m *comparedMachine) {
	needed, need := m.diskSpaceNeeded()
	free := firstNumber(m.Observed["free"])
	switch floor := m.diskEvictionThreshold(free); {
	case m.Object.Status.Conditions.IsTrue("DiskPressure") && c.jobs.hasDownloads(m):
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
	if free, size := firstNumber(m.Observed["etcd-room"]), firstNumber(m.Observed["etcd-size"]); m.writesEtcd && free < size+size/2 {
		c.plan.Refusals.Addf(code.DiskSpaceLow, m.Name,
			"/etc/kubernetes has %d MiB free, and kubeadm copies etcd's %d MiB there: free up disk space",
			free, size)
	}
}

// diskEvictionThreshold returns the free space, in MiB, at which the kubelet would start to evict pods. It ignores
// thresholds above the current free space, because they apply to another disk or have already been crossed.
func (m *comparedMachine) diskEvictionThreshold(free int) (floor int) {
	has := decode.Free{V: change.FindYAMLDocument([]byte(m.Observed[change.KubeletConfigFile]), "KubeletConfiguration")}
	thresholds := m.kubeletMapSetting(has, "evictionHard", "eviction-hard")
	if len(thresholds) == 0 {
		thresholds = map[string]string{"nodefs.available": "10%", "imagefs.available": "15%"}
	}
	soft := m.kubeletMapSetting(has, "evictionSoft", "eviction-soft")
	const node, images = "nodefs.available", "imagefs.available"
	for _, written := range []string{thresholds[node], thresholds[images], soft[node], soft[images]} {
		if threshold := int(kubeapi.ParseQuantity(written, m.Capacity("ephemeral-storage")) / mebibyte); threshold < free {
			floor = max(floor, threshold)
		}
	}
	return floor
}

// kubeletSetting returns the value of a kubelet setting. The command-line flag takes precedence over the key in the
// KubeletConfiguration.
func (m *comparedMachine) kubeletSetting(config decode.Free, key, flag string) string {
	if planned := m.Desired["flag:"+flag]; planned != "" {
		return strings.TrimPrefix(planned, "--"+flag+"=")
	}
	if value := decode.Inside(config.V, key); value != nil {
		return fmt.Sprint(value)
	}
	return ""
}

var keyValuePattern = regexp.MustCompile(`([\w.-]+)[=<]([^,\s]+)`)

// kubeletMapSetting is like kubeletSetting, for a setting whose value is a map.
func (m *comparedMachine) kubeletMapSetting(config decode.Free, key, flag string) map[string]string {
	pairs := map[string]string{}
	if m.Desired["flag:"+flag] != "" {
		for _, found := range keyValuePattern.FindAllStringSubmatch(m.kubeletSetting(config, key, flag), -1) {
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

// checkPodsStillFit plans a drain if the machine's pods no longer fit its new kubelet settings. A restarted kubelet
// admits all pods again, and terminates the ones that do not fit, regardless of their disruption budgets.
func (in *preflight) checkPodsStillFit(ctx context.Context, m *comparedMachine) error {
	if m.needsDrain || (!m.writesKubeletConfig && !m.HasEffect(change.EffectKubelet) && !m.RestartsKubeletForHugePages()) {
		return nil
	}
	pods, err := in.ListPodsOnNode(ctx, m.Node)
	if err != nil {
		return err
	}
	lack := m.describeShortage(pick.Where(pods, func(p kubeapi.Pod) bool { return !p.IsFinished() }), in.nextKubeletConfig(m))
	switch {
	case lack == "":
	case !in.NoDrain && in.checkDrainTargets(m):
		m.needsDrain = true
		in.plan.Changes.Add(m.Name, "drain, because "+lack)
	default:
		in.plan.Warnings.Addf(code.PodsEvicted, m.Name,
			"it is not drained, and the kubelet terminates some pods when it restarts, because %s", lack)
	}
	return nil
}

// describeShortage describes the limit or resource that the pods will exceed under the next kubelet configuration. It
// returns "" if all pods fit.
func (m *comparedMachine) describeShortage(pods []kubeapi.Pod, next decode.Free) string {
	most := cmp.Or(kubeapi.ParseQuantity(m.kubeletSetting(next, "maxPods", "max-pods"), 0), 110)
	if perCore := kubeapi.ParseQuantity(m.kubeletSetting(next, "podsPerCore", "pods-per-core"), 0) * m.Capacity("cpu"); perCore > 0 {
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
		if reserved := m.reservedAmount(next, resource); reserved > 0 && requested > m.Capacity(resource)-reserved {
			return "its pods request more " + resource + " than the kubelet will leave them"
		}
	}
	return ""
}

// reservedAmount returns the amount of a resource that pods cannot request. Source: GetNodeAllocatableReservation in
// pkg/kubelet/cm of 1.35.12.
func (m *comparedMachine) reservedAmount(config decode.Free, resource string) (sum float64) {
	if cpus := m.kubeletSetting(config, "reservedSystemCPUs", "reserved-cpus"); resource == "cpu" && cpus != "" {
		for span := range strings.SplitSeq(cpus, ",") {
			first, last, _ := strings.Cut(span, "-")
			sum += kubeapi.ParseQuantity(cmp.Or(last, first), 0) - kubeapi.ParseQuantity(first, 0) + 1
		}
		return sum
	}
	signals := map[string]string{"memory": "memory.available", "ephemeral-storage": "nodefs.available"}
	thresholds := m.kubeletMapSetting(config, "evictionHard", "eviction-hard")
	if len(thresholds) == 0 && m.Capacity(resource) > 0 {
		thresholds = map[string]string{"memory.available": "100Mi", "nodefs.available": "10%"}
	}
	sum = kubeapi.ParseQuantity(thresholds[signals[resource]], m.Capacity(resource))
	sum += kubeapi.ParseQuantity(m.kubeletMapSetting(config, "systemReserved", "system-reserved")[resource], 0)
	sum += kubeapi.ParseQuantity(m.kubeletMapSetting(config, "kubeReserved", "kube-reserved")[resource], 0)
	for name := range m.Object.Status.Capacity {
		if resource == "memory" && strings.HasPrefix(name, "hugepages-") {
			sum += m.Capacity(name)
		}
	}
	if resource == "memory" && m.RestartsKubeletForHugePages() { // assumes the default page size of 2 MiB
		sum += float64(firstNumber(m.NewHugePages()))*2*mebibyte - m.Capacity("hugepages-2Mi")
	}
	return sum
}
