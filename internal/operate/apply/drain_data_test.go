package apply

import (
	"fmt"
	"testing"

	"muster/internal/operate/kubeapi"
	"muster/internal/operate/remove"
	"muster/test/support/fake"
)

// claimOf adds the claim data, with a volume, and returns the spec of a pod that uses it.
func (c *fakeCluster) claimOf(volume object) object {
	volume["claimRef"] = object{"namespace": "default", "name": "data"}
	c.Objects["/api/v1/namespaces/default/persistentvolumeclaims/data"] = object{"spec": object{"volumeName": "data"}}
	c.Objects["/api/v1/persistentvolumes/data"] = object{"spec": volume, "status": object{"phase": "Bound"}}
	return object{"volumes": []object{{"persistentVolumeClaim": object{"claimName": "data"}}}}
}

func withHostPath(path string, readOnly bool) object {
	return object{"volumes": []object{{"name": "v", "hostPath": object{"path": path}}},
		"containers": []object{{"volumeMounts": []object{{"name": "v", "readOnly": readOnly}}}}}
}

func TestDrainAndRemovalAgreeOnLocalData(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		spec    func(*fakeCluster) object
		isLocal bool
	}{
		"hostPath volume": {func(c *fakeCluster) object { return c.claimOf(object{"hostPath": object{}}) }, true},
		"local volume":    {func(c *fakeCluster) object { return c.claimOf(object{"local": object{}}) }, true},
		"CSI volume":      {func(c *fakeCluster) object { return c.claimOf(object{"csi": object{}}) }, false},
		"own hostPath":    {func(*fakeCluster) object { return withHostPath("/srv/wiki", false) }, true},
		"read-only":       {func(*fakeCluster) object { return withHostPath("/etc/localtime", true) }, false},
		"time zone":       {func(*fakeCluster) object { return withHostPath("/etc/localtime", false) }, false},
		"CSI plugin":      {func(*fakeCluster) object { return withHostPath("/var/lib/kubelet/plugins/driver.longhorn.io", false) }, false},
		"socket":          {func(*fakeCluster) object { return withHostPath("/run/agent", false) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, planeAndTwoWorkers)
			wiki := c.startOnW001(fake.Workload{Name: "wiki", Replicas: 1, PodSpec: test.spec(c)})
			c.startOnW001(fake.Workload{Name: "web", Replicas: 1})
			if !test.isLocal {
				says(t, c.rebootWorkers(onlyW001)+fmt.Sprint(wiki.Nodes()), "!pods stay", succeeds+`\[w002]`)
				says(t, c.removeWorker(remove.Request{Node: "w002"}), succeeds)
				return
			}
			says(t, c.rebootWorkers(Config{})+fmt.Sprint(wiki.Nodes()), "w001 +warning: these pods stay.*: ReplicaSet default/wiki\n",
				succeeds+`\[w001]`)
			says(t, c.Events, "evict web", "!evict wiki")
			says(t, c.removeWorker(remove.Request{Node: "w001"}), "refused: .*-lose-volumes")
			says(t, c.removeWorker(remove.Request{Node: "w001", LoseVolumes: true}), succeeds)
		})
	}
}

func TestPodWithLocalDataAndNoOtherNodeIsEvicted(t *testing.T) {
	c := start(t, planeAndTwoWorkers)
	c.Start(fake.Workload{Name: "db", Replicas: 1, PinnedTo: "w001", PodSpec: withHostPath("/srv/db", false)})
	says(t, c.rebootWorkers(onlyW001), "down until the machine is uncordoned", "!pods stay", succeeds)
	says(t, c.Events, "evict db")
}

func TestStayingPodIsCheckedAfterTheReboot(t *testing.T) {
	t.Parallel()
	for want, happen := range map[string]func(*fakeCluster){
		"default/wiki has 0 of 1": func(c *fakeCluster) { c.Machines["w001"].Answers["pull"] = "fails" },
		"to another node, but its data is still on w001": func(c *fakeCluster) {
			delete(c.Objects, fake.DefaultPods+"wiki-1")
			c.Machines["w001"].Node.Spec.Taints = []kubeapi.Taint{{Key: "node.kubernetes.io/unreachable", Effect: "NoExecute"}}
		},
	} {
		c := newFake(t, specWith(t, planeAndTwoWorkers))
		c.startOnW001(fake.Workload{Name: "wiki", Replicas: 1, PodSpec: withHostPath("/srv/wiki", false)})
		c.On("w001 reboot", func() { happen(c) })
		says(t, c.rebootWorkers(Config{}), isWorse, want)
		says(t, c.Events, "!w002")
	}
}

func TestStayingPodsHeedTheirBudget(t *testing.T) {
	c := start(t, planeAndTwoWorkers)
	wiki := c.startOnW001(fake.Workload{Name: "wiki", Replicas: 2, MinAvailable: 2, PodSpec: withHostPath("/srv/wiki", false)})
	says(t, c.rebootWorkers(onlyW001), "wiki-1 cannot be evicted: .*disruption budget")
	wiki.MinAvailable = 1
	c.Objects["/apis/policy/v1/namespaces/default/poddisruptionbudgets/wiki"] = object{"status": object{"disruptionsAllowed": 1},
		"metadata": object{"namespace": "default", "name": "wiki"}, "spec": object{"selector": object{}}}
	says(t, c.rebootWorkers(onlyW001), "PodDisruptionBudget wiki allows 1\n.*-no-drain")
	says(t, c.rebootWorkers(Config{NoDrain: true}), succeeds)
}

// addWork adds a pod on w001 that never restarts, and that finishes some seconds after the next cordon.
func (c *fakeCluster) addWork(owner object, seconds int) {
	c.AddPod("work", "w001", "")
	owner["name"] = "work"
	owner["controller"] = true
	c.PatchPod("work", object{"spec": object{"restartPolicy": "Never"}, "metadata": object{"ownerReferences": []object{owner}}})
	c.Objects["/apis/batch/v1/namespaces/default/jobs/work"] = object{"spec": object{"backoffLimit": 0}}
	c.On("cordoned true", func() {
		c.After(seconds, func() {
			c.PatchPod("work", object{"status": object{"phase": "Succeeded"}})
			c.Note("finished")
		})
	})
}

func TestRunningWorkIsAwaited(t *testing.T) {
	t.Parallel()
	const finishes = "finished\nevict web-1\n"
	job := func() object { return object{"apiVersion": "batch/v1", "kind": "Job"} }
	for name, test := range map[string]struct {
		owner        object
		seconds      int
		evict        []string
		said, events string
	}{
		"Job":            {job(), 25, nil, "(?s)waits up to .* will not be retried: default/work.*" + succeeds, finishes},
		"long Job":       {job(), 999, nil, succeeds, "evict work"},
		"bare pod":       {object{}, 25, nil, "(?s)warning: the drain waits up to .* default/work.*" + succeeds, finishes},
		"long bare pod":  {object{}, 999, nil, "has not finished .*\n.*-evict default/work", "!evict"},
		"named bare pod": {object{}, 999, []string{"default/work"}, "(?s)permanently deletes.*" + succeeds, "evict work"},
		"virtual machine": {object{"kind": "VirtualMachineInstance"}, 25, nil,
			"(?s)warning: the drain ends these pods.*: default/work.*" + succeeds, "^[^f]*evict work"},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, planeAndTwoWorkers)
			c.startOnW001(fake.Workload{Name: "web", Replicas: 1, HasProbe: true})
			c.addWork(test.owner, test.seconds)
			says(t, c.rebootWorkers(Config{Names: onlyW001.Names, Evict: test.evict}), test.said)
			says(t, c.Events, test.events)
		})
	}
}

func TestRemovalAwaitsRunningWork(t *testing.T) {
	c := start(t, planeAndTwoWorkers)
	c.addWork(object{}, 25)
	says(t, c.removeWorker(remove.Request{Node: "w001"}), succeeds)
	says(t, c.Events, "finished\n.*retire", "!evict")
}

func TestOperatorsPodThatStartsAfterThePlanIsNotLost(t *testing.T) {
	c := start(t, planeAndTwoWorkers)
	c.On("cordoned true", func() { c.addWork(object{"kind": "VirtualMachineInstance"}, 999) })
	says(t, c.rebootWorkers(onlyW001), "VirtualMachineInstance default/work has not finished .* does not name its loss")
	says(t, c.Events, "!evict")
	says(t, c.rebootWorkers(onlyW001), "the drain ends these pods", succeeds)
}

func TestKubeletDirectoryIsThatOfTheSpec(t *testing.T) {
	t.Parallel()
	for root, want := range map[string]string{"/data/kubelet": "!pods stay", "/var/lib/kubelet": "pods stay"} {
		spec := specWith(t, planeAndTwoWorkers, "kubernetes: {kubelet: {extraArgs: {root-dir: "+root+"}}}")
		c := newFake(t, spec)
		c.startOnW001(fake.Workload{Name: "csi", Replicas: 1, PodSpec: withHostPath("/data/kubelet/plugins/csi", false)})
		c.AnswerAll("reboot", dueKernel)
		says(t, c.apply(t.Context(), Config{Common: dryRun, Spec: spec, Reboot: true}), want, succeeds)
	}
}
