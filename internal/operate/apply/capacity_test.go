package apply

import (
	"strings"
	"testing"

	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
)

func TestUpdatesNeedRoomAboveTheKubeletsThreshold(t *testing.T) {
	c := start(t)
	w1 := c.Machines["w1"]
	w1.Node.Status.Capacity = map[string]string{"ephemeral-storage": "10000Mi"}
	w1.Answers["free"] = "1580"
	w1.Answers["updates"] = "update firmware 2\nsize 120\nlisted\n"
	says(t, c.to(Config{Patch: true}), "w1 +refused: .*1580 MiB free, the updates need 152, and the kubelet evicts pods below 1500")
	w1.Answers["free"] = "1700"
	w1.FailsAt = "download"
	says(t, c.to(Config{Patch: true}), "the step download failed")
	says(t, w1.Job.Text("disk_floor"), "^1532$")
	w1.Node.Status.Conditions = append(w1.Node.Status.Conditions, kubeapi.Conditions{{Type: "DiskPressure", Status: "True"}}...)
	says(t, c.to(Config{Patch: true}), "w1 +refused: it has DiskPressure")
}

func TestOldKernelsAreListedAndMakeRoom(t *testing.T) {
	c := start(t)
	c.Machines["w1"].Answers["updates"] = "old linux-image-6.1.0-1-amd64\nfreed 80\n" + strings.Replace(kernelUpdate, "900", "20", 1)
	says(t, c.to(Config{Patch: true}), "w1 +remove old kernels: linux-image-6.1.0-1-amd64\n", succeeds)
	says(t, c.Events+c.Machines["w1"].Job.Text("old_kernels"), "w1 files old-kernels updates", "linux-image-6.1.0-1-amd64$")
}

func TestKubeletRestartsForHugePages(t *testing.T) {
	const pages = `worker: {system: {sysctl: {vm.nr_hugepages: "1024"}}}`
	c := start(t)
	c.Machines["w1"].Node.Status.Capacity = map[string]string{"memory": "8Gi"}
	says(t, c.to(Config{}, pages), "w1 +the kubelet restarts, so that it offers", succeeds)
	says(t, c.Events, "^w1 files sysctl kubelet health")
	says(t, c.to(Config{}, pages, newSysctl), "!kubelet", succeeds)

	const static = "worker: {kubernetes: {kubelet: {config: {memoryManagerPolicy: Static, " +
		"reservedMemory: [{numaNode: 0, limits: {memory: 100Mi}}]}}}}"
	c = newFake(t, specWith(t, static))
	says(t, c.to(Config{}, static, pages), "not applied: the kubelet's count of huge pages, until", "!kubelet restarts", succeeds)
}

func TestOtherReservedMemoryNeedsANewState(t *testing.T) {
	reserving := func(amount string) string {
		return "worker: {kubernetes: {kubelet: {config: {memoryManagerPolicy: Static, evictionHard: {memory.available: " + amount +
			"}, reservedMemory: [{numaNode: 0, limits: {memory: " + amount + "}}]}}}}"
	}
	c := newFake(t, specWith(t, reserving("1Gi")))
	c.Machines["w1"].Put(change.KubeletConfigFile,
		"kind: KubeletConfiguration\nmemoryManagerPolicy: Static\nreservedMemory: [{numaNode: 0, limits: {memory: 1Gi}}]\n")
	says(t, c.to(Config{Common: dryRun}, reserving("2Gi")), "w1 +warning: .*delete memory_manager_state")
	says(t, c.to(Config{Common: dryRun}, reserving("1024Mi")), "kubelet restarts", "!memory_manager_state")
}
