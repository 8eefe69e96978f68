package apply

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"muster/internal/decode"
	"muster/internal/operate/remove"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
	"muster/internal/rendezvous"
	"muster/test/support/fake"
)

var isWorse = rolling.ErrClusterDegraded.Error()

var planeAndTwoWorkers = fake.WithWorkers(2)

// afterUpdateThatBreaksPulls has updated w001, and stopped at the drain of w002.
func afterUpdateThatBreaksPulls(t *testing.T) *fakeCluster {
	c := start(t, planeAndTwoWorkers)
	c.Deploy(2, 0)
	c.AnswerAll("updates", kernelUpdate)
	says(t, c.to(Config{Common: patient, Patch: true, Reboot: true, Names: []string{"w001"}}, planeAndTwoWorkers), succeeds)
	c.Machines["w001"].Answers["pull"] = "fails"
	says(t, c.to(Config{Patch: true}, planeAndTwoWorkers), "w002: .*"+isWorse+"\n.* 1 of 2", "is on w001", "describe pod web-")
	says(t, c.Events, "w002 cordoned true\nevict web-.\nw002 cordoned false\n$")
	return c
}

func TestUnreadyReplacementStopsLaterRunsUntilItsNodeIsFixed(t *testing.T) {
	c := afterUpdateThatBreaksPulls(t)
	for _, config := range []Config{{Patch: true}, {Patch: true, NoDrain: true}, {Patch: true, Names: []string{"w002"}}, {}} {
		says(t, c.to(config, planeAndTwoWorkers), "since an earlier run, "+isWorse)
		says(t, c.Events, "!cordoned|evict| updates ")
	}
	says(t, c.remove(t.Context(), Config{Spec: specWith(t, planeAndTwoWorkers)}, remove.Request{Node: "w002"}), isWorse)
	says(t, c.Events, "!cordoned|evict")

	c.Machines["w001"].Answers["updates"] = kernelUpdate
	c.On("w001 reboot", func() { delete(c.Machines["w001"].Answers, "pull") })
	for _, names := range [][]string{{"w001"}, nil} {
		says(t, c.to(Config{Common: patient, Patch: true, Reboot: true, Names: names}, planeAndTwoWorkers), succeeds)
	}
	c.agrees(planeAndTwoWorkers)
}

func TestUnreadyReplacementBlocksNeitherAKeyNorTheRemovalOfItsNode(t *testing.T) {
	c := afterUpdateThatBreaksPulls(t)
	says(t, c.to(Config{}, planeAndTwoWorkers, onlyAlice), isWorse)
	says(t, fmt.Sprint(c.withBobsKey()), `^\[]$`)
	patch := overwrite(keyName("admin", bob))
	patch.Patch = true
	says(t, c.to(patch, planeAndTwoWorkers), "not applied: all but these changes of users", succeeds)
	says(t, c.Events, "w002 .*logins", "!cordoned")
	says(t, c.remove(t.Context(), Config{Common: patient, Spec: specWith(t, planeAndTwoWorkers)}, remove.Request{Node: "w001"}), succeeds)
}

func TestForcedRemovalCordonsDespiteAnUnreadyReplacement(t *testing.T) {
	c := afterUpdateThatBreaksPulls(t)
	says(t, c.removes(remove.Request{Node: "w002", Force: true}, planeAndTwoWorkers), succeeds)
	says(t, c.Events, "^w002 cordoned true\n")
}

func TestDamagedListOfEvictedPods(t *testing.T) {
	c := start(t)
	c.Machines["w1"].Node.Metadata.Annotations[rendezvous.EvictedAnnotation] = "["
	says(t, c.to(Config{}), "evicted from w1 is damaged", "kubectl annotate nodes --all muster-apply-evicted-")
}

func (c *fakeCluster) addUnreadyPod(name, node, controller string) {
	c.AddPod(name, node, controller)
	c.PatchPod(name, object{"status": nil})
}

func TestWhichReplacementsStopADrain(t *testing.T) {
	t.Parallel()
	crashing := object{"status": object{"containerStatuses": []object{{"lastState": object{"terminated": object{"exitCode": 1}},
		"state": object{"running": object{"startedAt": time.Now().Add(time.Hour)}}}}}}
	for name, test := range map[string]struct {
		controller, node, want string
		before                 object
	}{
		"scheduled":       {"ReplicaSet", "cp1", isWorse, object{}},
		"no node":         {"ReplicaSet", "", isWorse, object{}},
		"job":             {"Job", "cp1", succeeds, object{}},
		"failing before":  {"ReplicaSet", "cp1", succeeds, object{"status": nil}},
		"between crashes": {"ReplicaSet", "cp1", succeeds, crashing},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t)
			c.Machines["w1"].Answers["reboot"] = dueKernel
			c.AddPod("old", "w1", test.controller)
			c.PatchPod("old", test.before)
			c.addUnreadyPod("neglected", "cp2", test.controller)
			c.On("evict", func() { c.addUnreadyPod("new", test.node, test.controller) })
			says(t, c.to(rebootsW1), test.want)
		})
	}
}

// pinServer adds a pod that only w1 can run, and calls back when its replacement is scheduled there.
func (c *fakeCluster) pinServer(scheduled func()) {
	c.Machines["w1"].Answers["reboot"] = dueKernel
	c.Machines["w1"].Node.Metadata.Labels["disk"] = "a"
	c.AddPod("server", "w1", "StatefulSet")
	c.PatchPod("server", object{"spec": object{"nodeSelector": object{"disk": "a"}}})
	c.OnEvent = func(line string) {
		switch line {
		case "evict server\n":
			c.addUnreadyPod("server", "", "StatefulSet")
		case "evict web\n":
			c.addUnreadyPod("web2", "cp1", "ReplicaSet")
		case "w1 reboot\n":
			c.addUnreadyPod("agent", "w1", "DaemonSet")
		case "w1 cordoned false\n":
			c.AddPod("server", "w1", "StatefulSet")
			scheduled()
		}
	}
}

func TestPodsThatNeedAPinnedServerDoNotBlockItsNode(t *testing.T) {
	c := start(t)
	c.AddPod("agent", "w1", "DaemonSet")
	c.AddPod("web", "w1", "ReplicaSet")
	c.pinServer(func() { c.AddPod("agent", "w1", "DaemonSet") })
	c.OnRequest = func(string) {
		switch {
		case c.Objects[fake.DefaultPods+"web2"] == nil:
		case decode.Inside(c.Objects[fake.DefaultPods+"server"], "status") == nil:
			c.addUnreadyPod("web2", "cp1", "ReplicaSet")
		default:
			c.AddPod("web2", "cp1", "ReplicaSet")
		}
	}
	says(t, c.to(Config{Common: patient, Reboot: true}), succeeds)
	says(t, c.Events, "evict web\nevict server\nw1 reboot")
	c.agrees()
}

func TestDaemonSetThatStillFailsAfterTheUncordonHoldsItsNode(t *testing.T) {
	c := start(t)
	c.AddPod("agent", "w1", "DaemonSet")
	c.pinServer(func() {})
	says(t, c.to(rebootsW1), "is not Ready again", "later runs stop at w1")
	says(t, c.Events, "w1 cordoned false\nw1 cordoned true\n$")
}

func TestPinnedPodThatDoesNotRecoverStopsTheRun(t *testing.T) {
	c := start(t)
	c.pinServer(func() { c.addUnreadyPod("server", "w1", "StatefulSet") })
	for range 2 {
		says(t, c.to(rebootsW1), isWorse+"\nthe StatefulSet")
	}
	c.AddPod("server", "w1", "StatefulSet")
	says(t, c.to(rebootsW1), succeeds)
	c.agrees()
}

func TestFullPeerIsNotBlamedOnTheRebootedNode(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ full, answer, want string }{
		{"cp1", "reached", "w1: done"},
		{"cp1", "lost", "no longer reaches a pod on cp2"},
		{"cp", "lost", "maxPods pods\n.*-accept-unknown pod-network"},
	} {
		c := newFake(t, specWith(t))
		c.Machines["w1"].Answers["reboot"] = dueKernel
		c.On("w1 reboot", func() {
			c.Machines["w1"].Answers["peer"] = test.answer
			c.OnRequest = func(path string) {
				pod := decode.Free{V: c.Objects[path]}
				if decode.Inside(pod.V, "spec", "hostNetwork") == false && strings.HasPrefix(pod.Text("spec", "nodeName"), test.full) {
					c.Objects[path] = decode.Patch(pod.V, object{"status": object{"phase": "Failed", "reason": "OutOfpods"}})
				}
			}
		})
		var progress strings.Builder
		said := c.to(Config{Common: session.Config{Progress: &progress}, Reboot: true})
		says(t, said+progress.String(), test.want)
	}
}

func TestRunKeepsTheReplicasThatAreLeft(t *testing.T) {
	t.Parallel()
	all := fake.WithWorkers(3)
	for name, test := range map[string]struct {
		replicas int
		fail     func(*fakeCluster)
		cause    string
	}{
		"no pod is created":         {3, func(c *fakeCluster) { c.CreatesNoPods = true }, "it has created no new pod"},
		"no pod is placed":          {3, func(c *fakeCluster) { c.PlacesNoPods = true }, "has no node"},
		"the controller hangs":      {3, func(c *fakeCluster) { c.ControllerHangs = true }, "it has created no new pod"},
		"a large one's status lags": {12, func(c *fakeCluster) { c.ControllerHangs = true }, "it has created no new pod"},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, all)
			c.Deploy(test.replicas, 0)
			c.AnswerAll("updates", kernelUpdate)
			test.fail(c)
			for range 2 {
				says(t, c.to(Config{Patch: true, Reboot: true}, all), isWorse, "ReplicaSet default/web has .*"+test.cause)
				if len(c.Serving()) != test.replicas-1 {
					t.Fatalf("%v serve after:\n%s", c.Serving(), c.Events)
				}
			}
			says(t, c.remove(t.Context(), Config{Spec: specWith(t, all)}, remove.Request{Node: "w003"}), isWorse)
			says(t, c.Events, "^$")
			c.SetReplicas(test.replicas - 1)
			c.CreatesNoPods = false
			c.PlacesNoPods = false
			c.ControllerHangs = false
			says(t, c.to(Config{Common: patient, Patch: true, Reboot: true}, all), succeeds)
			c.agrees(all)
		})
	}
}

func TestPodsMayWaitForTheUncordon(t *testing.T) {
	all := fake.WithWorkers(4)
	c := start(t, all)
	c.OnePodPerNode = true
	c.Deploy(4, 0)
	c.AnswerAll("reboot", dueKernel)
	says(t, c.to(Config{Reboot: true, MaxUnavailable: limitOf(t, "2")}, all), "web has 3 of 4 pods Ready\n.*lower -max-unavailable")
	says(t, c.to(Config{Reboot: true}, all), "assumes: other nodes have room", succeeds)
	c.agrees(all)
}

func TestDrainKeepsTheLastReplicaWhileTheOthersHaveNoNode(t *testing.T) {
	c := start(t, planeAndTwoWorkers)
	c.Machines["w002"].Node.Spec.Unschedulable = true
	c.Deploy(3, 0)
	c.Machines["w002"].Node.Spec.Unschedulable = false
	c.Machines["w001"].Answers["reboot"] = dueKernel
	c.OnEvent = func(line string) {
		c.PlacesNoPods = line != "w001 cordoned false\n"
		if len(c.Serving()) == 0 {
			t.Error("no pod serves after " + line)
		}
	}
	says(t, c.to(Config{Reboot: true}, planeAndTwoWorkers), "default/web has 2 of 3 pods Ready",
		"add -accept-downtime replicaset/default/web")
	says(t, c.Events, "!reboot")
	c.agrees(planeAndTwoWorkers)
}

func TestWorkloadIsJudgedWithoutADrainToo(t *testing.T) {
	c := start(t, planeAndTwoWorkers)
	c.Deploy(2, 0)
	c.AnswerAll("updates", kernelUpdate)
	c.On("w001 reboot", func() { c.Machines["w001"].Answers["pull"] = "fails" })
	for range 2 {
		says(t, c.to(Config{Patch: true, Reboot: true, NoDrain: true}, planeAndTwoWorkers), isWorse, "is on w001")
		says(t, c.Events, "!w002 .*updates")
	}
}

func TestWhatExplainsALossOfPods(t *testing.T) {
	t.Parallel()
	const cluster = "/apis/example.com/v1/namespaces/default/clusters/web"
	for name, test := range map[string]struct {
		kind  string
		patch object
		want  string
	}{
		"nothing":                  {"StatefulSet", object{}, isWorse},
		"a scale-down":             {"StatefulSet", object{"spec": object{"replicas": 1}}, succeeds},
		"a stuck rollout":          {"StatefulSet", object{"metadata": object{"generation": 2}}, isWorse},
		"a deletion":               {"StatefulSet", nil, succeeds},
		"an idle operator":         {"Cluster", object{}, isWorse},
		"an edit of its resource":  {"Cluster", object{"metadata": object{"generation": 2}}, succeeds},
		"a deletion of a resource": {"Cluster", nil, succeeds},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t)
			c.Machines["w1"].Answers["reboot"] = dueKernel
			place, version := c.AddController(test.kind, 2), "apps/v1"
			if test.kind == "Cluster" {
				place = cluster
				version = "example.com/v1"
				resource := object{"name": "clusters", "kind": "Cluster", "namespaced": true}
				c.Objects["/apis/example.com/v1"] = object{"resources": []object{resource}}
			}
			c.Objects[place] = object{"metadata": object{"generation": 1}, "spec": object{"replicas": 2}}
			for pod, node := range map[string]string{"web-0": "cp1", "web-1": "w1"} {
				c.AddPod(pod, node, "")
				owner := object{"apiVersion": version, "kind": test.kind, "name": "web", "controller": true}
				c.PatchPod(pod, object{"metadata": object{"ownerReferences": []object{owner}}})
			}
			c.On("evict", func() {
				c.Objects[place] = decode.Patch(c.Objects[place], test.patch)
				if test.patch == nil {
					delete(c.Objects, place)
				}
			})
			says(t, c.to(rebootsW1), test.want)
		})
	}
}

func TestRecordOfAnEarlierReleaseStopsARun(t *testing.T) {
	c := start(t, planeAndTwoWorkers)
	c.Deploy(2, 0)
	c.CreatesNoPods = true
	c.SetReplicas(3)
	c.Machines["w002"].Answers["reboot"] = dueKernel
	c.Machines["w001"].Node.Metadata.Annotations[rendezvous.EvictedAnnotation] = `[{"namespace":"default","kind":"ReplicaSet",` +
		`"name":"web","ready":3,"source":{"pods":"/api/v1/namespaces/default/pods?labelSelector="}}]`
	says(t, c.to(Config{Reboot: true}, planeAndTwoWorkers), isWorse, "2 of 3")
	c.SetReplicas(2)
	c.CreatesNoPods = false
	says(t, c.to(Config{Common: patient, Reboot: true}, planeAndTwoWorkers), succeeds)
	c.agrees(planeAndTwoWorkers)
}
