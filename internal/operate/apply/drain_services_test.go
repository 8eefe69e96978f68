package apply

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"muster/internal/operate/kubeapi"
	"muster/internal/operate/remove"
	"muster/internal/operate/session"
	"muster/test/support/fake"
)

// The fake's client fails these tests if a Service is down that the plan has not named.

var unhurried = session.Config{Timeout: 5 * time.Minute}

func withDowntime(groups ...string) Config { return Config{AcceptDowntime: groups} }

func (c *fakeCluster) startServiceOnW001(w fake.Workload) *fake.Workload {
	started := c.startOnW001(w)
	c.AddService(w.Name, "workload", w.Name)
	return started
}

func TestDrainWaitsForARolloutOrALostReplica(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"Deployment", "Rollout"} {
		for _, happen := range []func(*fake.Cluster, *fake.Workload){(*fake.Cluster).RollOut, (*fake.Cluster).LosePod} {
			c := newFake(t, specWith(t, planeAndTwoWorkers))
			shop := c.startServiceOnW001(fake.Workload{Name: "shop", Kind: kind, Replicas: 2, HasProbe: true, SlowStart: 60})
			c.On("cordoned true", func() { happen(c.Cluster, shop) })
			says(t, c.rebootWorkers(Config{Common: unhurried}), "!warning", succeeds)
		}
	}
}

func TestScaleDownToOneReplicaIsNoConsent(t *testing.T) {
	c := start(t, planeAndTwoWorkers)
	shop := c.startServiceOnW001(fake.Workload{Name: "shop", Kind: "Deployment", Replicas: 2, HasProbe: true})
	c.On("cordoned true", func() { c.Resize(shop, 1) })
	says(t, c.rebootWorkers(Config{}), "the Deployment default/shop and the Service default/shop would be down")
	says(t, c.rebootWorkers(Config{}), "no other replica: Deployment default/shop, Service default/shop\n", succeeds)
}

func TestPodsThatReturnToTheirNodeStopTheRun(t *testing.T) {
	t.Parallel()
	for name, run := range map[string]func(*fakeCluster, Config) string{
		"reboot": (*fakeCluster).rebootWorkers,
		"removal": func(c *fakeCluster, config Config) string {
			return c.removeWorkerWith(config, remove.Request{Node: "w001"})
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, planeAndTwoWorkers)
			c.startServiceOnW001(fake.Workload{Name: "tolerant", Replicas: 2, HasProbe: true, ReturnsTo: "w001"})
			c.startServiceOnW001(fake.Workload{Name: "web", Replicas: 2, HasProbe: true})
			const owner, service = "replicaset/default/tolerant", "service/default/tolerant"
			says(t, run(c, Config{}), "no pod works outside of w001\n.* add -accept-downtime "+owner+","+service)
			says(t, c.Events, "!reboot|retire", "w001 cordoned false\n$")
			says(t, run(c, withDowntime(owner, "service/other/tolerant", "service/default/web")), "add -accept-downtime "+service+"$")
			says(t, run(c, withDowntime(service, "deployment/default/tolerant")), "add -accept-downtime "+owner+"$")
			says(t, run(c, withDowntime(owner, service)), "assumes: .*default/tolerant\n", succeeds)
		})
	}
}

func TestOtherPodIsCheckedAgainBeforeTheReboot(t *testing.T) {
	c := start(t, planeAndTwoWorkers)
	edge := c.Start(fake.Workload{Name: "edge", Kind: "DaemonSet", Replicas: 2, HasProbe: true})
	c.AddService("edge", "workload", "edge")
	c.AnswerAll("updates", kernelUpdate)
	c.On("w002 .*updates", func() {
		c.CreatesNoPods = true
		c.LosePod(edge)
	})
	says(t, c.rebootWorkers(Config{Patch: true, Names: []string{"w002"}}), "it is not rebooted: .*Service default/edge would be down")
	says(t, c.Events, "!reboot")
}

func TestPlanNamesServicesWhoseOnlyPodStops(t *testing.T) {
	c := start(t, planeAndTwoWorkers)
	c.startServiceOnW001(fake.Workload{Name: "edge", Kind: "DaemonSet", Replicas: 1})
	c.Start(fake.Workload{Name: "db", Kind: "StatefulSet", Replicas: 2})
	c.AddService("db", "workload", "db")
	c.AddService("primary", fake.PodNameLabel, "db-0")
	c.AddService("standby", fake.PodNameLabel, "db-1")
	says(t, c.rebootWorkers(onlyW001), "all pods stay on it: DaemonSet default/edge, Service default/edge\n",
		"no other replica: Service default/primary\n", "!default/(db|standby)", succeeds)
}

func TestPodsThatGetNoRequestsDoNotCount(t *testing.T) {
	t.Parallel()
	for name, other := range map[string]object{
		"a Job's pod":      {"metadata": object{"ownerReferences": []object{{"kind": "Job", "name": "hook", "controller": true}}}},
		"without the port": {"spec": object{"containers": []object{}}},
	} {
		c := newFake(t, specWith(t, planeAndTwoWorkers))
		for pod, node := range map[string]string{"server": "w001", "other": "w002"} {
			c.AddPod(pod, node, "ReplicaSet")
			c.PatchPod(pod, object{"metadata": object{"labels": object{"app": "shop"}},
				"spec": object{"containers": []object{{"ports": []object{{"name": "http"}}}}}})
		}
		c.Objects["/api/v1/namespaces/default/services/shop"] = object{"metadata": object{"name": "shop"},
			"spec": object{"selector": object{"app": "shop"}, "ports": []object{{"targetPort": "http"}}}}
		planned := Config{Common: dryRun, Names: onlyW001.Names}
		says(t, c.rebootWorkers(planned), "!Service default/shop")
		c.PatchPod("other", other)
		says(t, name+": "+c.rebootWorkers(planned), "Service default/shop")
	}
}

// An operator such as CloudNativePG promotes the standby when the primary's node is cordoned.
func TestDatabaseWhosePrimaryMoves(t *testing.T) {
	c := start(t, planeAndTwoWorkers)
	c.Start(fake.Workload{Name: "db", Kind: "Database", Replicas: 2, HasProbe: true})
	setRoles := func(primary, standby string) {
		c.PatchPod(primary, object{"metadata": object{"labels": object{"role": "primary"}}})
		c.PatchPod(standby, object{"metadata": object{"labels": object{"role": "standby"}}})
	}
	setRoles("db-1", "db-2")
	c.AddService("db", "workload", "db")
	c.AddService("db-rw", "role", "primary")
	c.AddService("db-ro", "role", "standby")
	c.On("cordoned true", func() { setRoles("db-2", "db-1") })
	says(t, c.rebootWorkers(onlyW001), "no other replica: Service default/db-ro, Service default/db-rw\n", succeeds)
}

// An operator such as Rook's creates Deployments for different purposes.
func TestResourceWithoutASelectorIsNoOwnerOfDeployments(t *testing.T) {
	c := start(t, planeAndTwoWorkers)
	for name, node := range map[string]string{"manager": "w001", "gateway": "w002"} {
		c.AddPod(name, node, "")
		c.PatchPod(name, object{"metadata": object{"labels": object{"part": name},
			"ownerReferences": []object{{"apiVersion": "apps/v1", "kind": "Deployment", "name": name, "controller": true}}}})
		c.Objects["/apis/apps/v1/namespaces/default/deployments/"+name] = object{
			"spec":     object{"replicas": 1, "selector": object{"matchLabels": object{"part": name}}},
			"metadata": object{"ownerReferences": []object{{"apiVersion": "ceph/v1", "kind": "Ceph", "name": "ceph", "controller": true}}}}
	}
	c.Objects["/apis/ceph/v1"] = object{"resources": []object{{"name": "cephs", "kind": "Ceph", "namespaced": true}}}
	c.Objects["/apis/ceph/v1/namespaces/default/cephs/ceph"] = object{}
	says(t, c.rebootWorkers(Config{Common: dryRun, Names: onlyW001.Names}), "no other replica: Deployment default/manager\n")
}

func TestSingleMachineAndItsStaticPodsAreNamed(t *testing.T) {
	t.Parallel()
	for _, nodes := range []string{fake.NodesNamed("cp1"), planeAndTwoWorkers} {
		c := newFake(t, specWith(t, nodes))
		c.Start(fake.Workload{Name: "web", Kind: "Deployment", Replicas: 2})
		c.AddService("web", "workload", "web")
		c.AddPod("etcd", "cp1", "Node")
		c.PatchPod("etcd", object{"metadata": object{"labels": object{"component": "etcd"}}})
		c.Objects["/api/v1/namespaces/default/services/etcd"] = object{"metadata": object{"name": "etcd"},
			"spec": object{"selector": object{"component": "etcd"}}}
		c.AnswerAll("reboot", dueKernel)
		says(t, c.inVirtualTime(Config{Reboot: true, Spec: specWith(t, nodes)}, Run), "all pods stay on it: Service default/etcd", succeeds)
	}
}

// The only worker is not drained, and gets CoreDNS from the control plane before its own reboot.
func TestPodsThatMoveToAnUndrainedMachineAreNamed(t *testing.T) {
	t.Parallel()
	for _, patches := range []bool{false, true} {
		nodes := fake.WithWorkers(1)
		c := newFake(t, specWith(t, nodes))
		c.Machines["cp1"].Node.Spec.Taints = nil
		tolerates := object{"tolerations": []object{{"key": kubeapi.ControlPlaneLabel, "operator": "Exists"}}}
		c.Start(fake.Workload{Name: "dns", Replicas: 2, HasProbe: true, PodSpec: tolerates})
		c.AddService("dns", "workload", "dns")
		c.Machines["cp1"].Node.Spec.Taints = []kubeapi.Taint{{Key: kubeapi.ControlPlaneLabel, Effect: "NoSchedule"}}
		c.Start(fake.Workload{Name: "app", Replicas: 1, HasProbe: true})
		c.AnswerAll("reboot", dueKernel)
		c.AnswerAll("updates", kernelUpdate)
		want := "Service default/dns"
		if patches { // the worker goes first
			want = "!default/dns"
		}
		says(t, c.inVirtualTime(Config{Patch: patches, Reboot: true, Spec: specWith(t, nodes)}, Run), want, succeeds)
	}
}

// Cilium's operator has a pod on each of two nodes, and its replacement returns to the cordoned one.
func TestCiliumStopsNoRun(t *testing.T) {
	c := start(t, planeAndTwoWorkers)
	c.Start(fake.Workload{Name: "cilium", Kind: "DaemonSet", Replicas: 2, HasProbe: true})
	c.AddService("hubble-peer", "workload", "cilium")
	operator := c.Start(fake.Workload{Name: "operator", Kind: "Deployment", Replicas: 2, HasProbe: true})
	c.OnEvent = func(line string) {
		if node, isCordon := strings.CutSuffix(line, " cordoned true\n"); isCordon {
			operator.ReturnsTo = node
		}
	}
	says(t, c.rebootWorkers(Config{}), "!warning", succeeds)
}

func TestRolloutAfterTheRecoveryStopsNoRun(t *testing.T) {
	c := start(t, fake.WithWorkers(3))
	shop := c.Start(fake.Workload{Name: "shop", Kind: "Deployment", Replicas: 2, HasProbe: true, PinnedTo: "w001"})
	c.On("w002 cordoned true", func() {
		c.CreatesNoPods = true
		c.RollOut(shop)
		c.LosePod(shop)
	})
	says(t, c.rebootWorkers(Config{}), succeeds)
}

func TestAcceptedDowntimeClearsTheRecordOfOneWorkload(t *testing.T) {
	c := afterUpdateThatBreaksPulls(t)
	says(t, c.to(withDowntime("service/default/web"), planeAndTwoWorkers), isWorse, "add -accept-downtime replicaset/default/web")
	says(t, c.to(withDowntime("replicaset/default/web"), planeAndTwoWorkers), succeeds)
	c.agrees(planeAndTwoWorkers)
}

// Each replica may have to copy its data from the others.
func TestAcceptedWorkloadStillMovesOnePodAtATime(t *testing.T) {
	c := start(t, planeAndTwoWorkers)
	db := c.startOnW001(fake.Workload{Name: "db", Kind: "StatefulSet", Replicas: 3, HasProbe: true})
	fewest := 3
	c.OnRequest = func(string) { fewest = min(fewest, len(c.ServingOf(db))) }
	says(t, c.rebootWorkers(withDowntime("statefulset/default/db"))+fmt.Sprint(fewest), "!continuing", succeeds+"2$")
}

func TestAcceptedWorkloadThatDoesNotReturnIsReported(t *testing.T) {
	t.Parallel()
	for name, event := range map[string]string{"in the drain": "cordoned true", "after the reboot": "w001 reboot"} {
		t.Run(name, func(t *testing.T) {
			c := start(t, planeAndTwoWorkers)
			shop := fake.Workload{Name: "shop", Replicas: 2, HasProbe: true}
			if event == "w001 reboot" {
				shop.PinnedTo = "w001"
			}
			c.startOnW001(shop)
			c.On(event, func() {
				c.Machines["w001"].Answers["pull"] = "fails"
				c.Machines["w002"].Answers["pull"] = "fails"
			})
			var progress strings.Builder
			config := withDowntime("replicaset/default/shop")
			config.Common.Progress = &progress
			says(t, c.rebootWorkers(config), succeeds)
			says(t, progress.String(), "continuing because of -accept-downtime: the ReplicaSet default/shop has [01] of 2")
		})
	}
}

func TestAcceptedWorkloadKeepsThePodOfItsService(t *testing.T) {
	c := start(t, planeAndTwoWorkers)
	shop := c.startServiceOnW001(fake.Workload{Name: "shop", Replicas: 3, HasProbe: true})
	c.CreatesNoPods = true
	says(t, c.rebootWorkers(withDowntime("replicaset/default/shop")), "add -accept-downtime service/default/shop$")
	says(t, fmt.Sprint(len(c.ServingOf(shop))), "^1$")
}

// The pods are Ready when the drain of their node begins, but not in the plan.
func TestWorkloadThatIsStillStartingIsProtected(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		workload fake.Workload
		age      time.Duration
		want     []string
	}{
		"two replicas":    {fake.Workload{Replicas: 2}, 0, []string{"!default/shop", succeeds}},
		"they return":     {fake.Workload{Replicas: 2, ReturnsTo: "w002"}, 0, []string{"Service default/shop would be down"}},
		"one replica":     {fake.Workload{Replicas: 1}, 0, []string{"warning: .*no other replica: .*Service default/shop", succeeds}},
		"pinned":          {fake.Workload{Replicas: 2, PinnedTo: "w002"}, 0, []string{"down until .*Service default/shop", succeeds}},
		"it was broken":   {fake.Workload{Replicas: 1}, time.Hour, []string{"!warning", "Service default/shop would be down"}},
		"it stays broken": {fake.Workload{Replicas: 1, SlowStart: 9999}, time.Hour, []string{"!default/shop", succeeds}},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, planeAndTwoWorkers)
			c.startOnW001(fake.Workload{Name: "slow", Replicas: 2}) // its probation gives the new pods time to start
			test.workload.Name = "shop"
			test.workload.HasProbe = true
			test.workload.SlowStart += 10
			c.AddService("shop", "workload", "shop")
			c.Machines["w001"].Node.Spec.Unschedulable = true
			c.Create(test.workload, test.age)
			c.Machines["w001"].Node.Spec.Unschedulable = false
			says(t, c.rebootWorkers(Config{}), test.want...)
		})
	}
}

// Each worker has a pod of one of the kinds that the plan warns of.
func TestPlanOfFiveHundredWorkersHasFewLines(t *testing.T) {
	t.Parallel()
	const workers = 500
	c := newFake(t, specWith(t, fake.WithWorkers(workers)))
	c.Forgets = true
	c.Budget = true
	c.Objects["/apis/batch/v1/namespaces/default/jobs/report"] = object{"spec": object{"backoffLimit": 6}}
	specs := map[string]object{
		"app":    {"volumes": []object{{"emptyDir": object{}}}},
		"wiki":   withHostPath("/srv/wiki", false),
		"disk":   {"nodeSelector": object{"disk": "local"}},
		"report": {"restartPolicy": "Never"},
	}
	for i := range workers {
		node := fmt.Sprintf("w%03d", i+1)
		kind := []string{"app", "wiki", "disk", "report"}[i%len(specs)]
		pod := kind + "-" + node
		owner := object{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": pod, "controller": true}
		if kind == "report" {
			owner = object{"apiVersion": "batch/v1", "kind": "Job", "name": kind, "controller": true}
		}
		c.AddPod(pod, node, "")
		c.PatchPod(pod, object{"spec": specs[kind], "metadata": object{"labels": object{"app": pod}, "ownerReferences": []object{owner}}})
	}
	said := c.rebootWorkers(Config{Common: dryRun})
	says(t, said, "no other replica: .*app-w001, .*app-w497\n", "down until .*disk-w003, .*disk-w499\n", "emptyDir .*app-w497\n",
		"these pods stay.*wiki-w498\n", "start again: .*report-w500\n", "497 more pods cannot be evicted now")
	if lines := strings.Count(said, "\n"); lines > 25 {
		t.Errorf("the plan has %d lines", lines)
	}
}

// The kubelet restores the status of its pods every ten seconds, so the run is tried at each second of that period.
func TestPodsLeaveTheirServicesBeforeTheirMachineStops(t *testing.T) {
	t.Parallel()
	for delay := range 10 {
		c := newFake(t, specWith(t, planeAndTwoWorkers))
		c.Start(fake.Workload{Name: "ingress", Kind: "DaemonSet", Replicas: 2, HasProbe: true})
		c.Start(fake.Workload{Name: "slow", Replicas: 2, HasProbe: true, SlowStart: delay})
		c.AddService("ingress", "workload", "ingress")
		says(t, c.rebootWorkers(Config{Common: unhurried}), "!warning", succeeds)
		says(t, c.removeWorkerWith(Config{Common: unhurried}, remove.Request{Node: "w001"}), succeeds)
		if len(c.StoppedEndpoints) > 0 {
			t.Errorf("with a delay of %d s, requests went to the stopped pods %v", delay, c.StoppedEndpoints)
		}
	}
}

func TestProtectedPodStatusBlocksNoReboot(t *testing.T) {
	c := start(t, planeAndTwoWorkers)
	c.Start(fake.Workload{Name: "ingress", Kind: "DaemonSet", Replicas: 2, HasProbe: true})
	c.AddService("ingress", "workload", "ingress")
	c.ProtectsPodStatus = true
	var progress strings.Builder
	config := Config{Common: unhurried}
	config.Common.Progress = &progress
	says(t, c.rebootWorkers(config), succeeds)
	says(t, progress.String(), "warning: w001: some requests to default/ingress.* may fail .*denied by a policy")
	says(t, c.Events, "w001 reboot", "w002 reboot")
}

// An unready mark would only prolong the downtime of a Service's last pod, which may be a webhook that gen itself needs.
func TestOnlyPodOfAServiceStaysInIt(t *testing.T) {
	c := start(t, planeAndTwoWorkers)
	c.Start(fake.Workload{Name: "edge", Kind: "DaemonSet", Replicas: 1, HasProbe: true})
	c.AddService("edge", "workload", "edge")
	says(t, c.rebootWorkers(Config{}), "Service default/edge", succeeds)
	if len(c.StoppedEndpoints) != 1 {
		t.Errorf("these pods were Ready until the reboot: %v", c.StoppedEndpoints)
	}
}

func TestPlanNamesServicesThatIgnoreReadiness(t *testing.T) {
	for clusterIP, want := range map[string]string{
		"10.96.0.9": "warning: some requests fail .*publishNotReadyAddresses.*: Service default/ingress\n",
		"None":      "!warning",
	} {
		c := newFake(t, specWith(t, planeAndTwoWorkers))
		c.Start(fake.Workload{Name: "ingress", Kind: "DaemonSet", Replicas: 2, HasProbe: true})
		c.AddService("ingress", "workload", "ingress")
		spec := c.Objects["/api/v1/namespaces/default/services/ingress"].(object)["spec"].(object)
		spec["publishNotReadyAddresses"] = true
		spec["clusterIP"] = clusterIP
		says(t, c.rebootWorkers(Config{Common: unhurried}), want, succeeds)
	}
}
