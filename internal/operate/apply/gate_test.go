package apply

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"muster/internal/decode"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/remove"
	"muster/internal/operate/session"
	"muster/internal/plan"
	"muster/internal/rendezvous"
	"muster/test/support/fake"
)

const dueKernel = "the kernel\n"

var rebootsW1 = Config{Reboot: true, Names: []string{"w1"}}

// unrenewed ends before the renewal of the Lease would notice its loss.
var unrenewed = session.Config{PollInterval: time.Second}

func (c *fakeCluster) loseLease() {
	c.Objects[fake.Lease] = object{"metadata": object{"resourceVersion": "theirs"}, "spec": object{"holderIdentity": "another"}}
}

// The fake's rules judge this test.
func TestLimitIsOnlyForWorkers(t *testing.T) {
	all := fake.NodesNamed("cp1 cp2 cp3 w1 w2 w3 w4")
	c := start(t, all)
	c.Deploy(4, 3)
	c.AnswerAll("reboot", dueKernel)
	says(t, c.to(Config{Common: patient, Reboot: true, MaxUnavailable: limitOf(t, "50%")}, all), succeeds)
	says(t, c.Events, "(w[12] cordoned true\n){2}")
}

func TestReplicasAreBackBeforeTheNextStep(t *testing.T) {
	c := start(t)
	c.Deploy(3, 0)
	c.AnswerAll("reboot", dueKernel)
	c.OnEvent = func(line string) {
		if len(c.Serving()) < 3 {
			says(t, line, "!cordoned true|retire")
		}
	}
	says(t, c.to(Config{Common: patient, Reboot: true}), succeeds)
	says(t, c.remove(t.Context(), Config{Common: patient, Spec: specWith(t)}, remove.Request{Node: "cp2"})+c.Events, succeeds, "evict")
}

func TestTaintWithAnotherEffectStays(t *testing.T) {
	c := start(t, "worker: {taints: [{key: gpu, effect: NoSchedule}]}")
	taints := &c.Machines["w1"].Node.Spec.Taints
	*taints = append(*taints, kubeapi.Taint{Key: "gpu", Effect: "NoExecute"}, kubeapi.Taint{Key: "mine", Effect: "NoSchedule"})
	says(t, c.to(Config{}), succeeds)
	says(t, fmt.Sprint(*taints), "gpu +NoExecute", "mine", "!gpu +NoSchedule")
}

func TestTaintThatAppearsDuringTheChangeStays(t *testing.T) {
	c := start(t)
	w1 := &c.Machines["w1"].Node
	added := 0
	c.OnRequest = func(place string) { // before each request for the Node, up to some after the first try
		if place == "/api/v1/nodes/w1" && strings.Count(c.Public.String(), "key:gpu") < 2 {
			added++
			w1.Metadata.ResourceVersion = fmt.Sprint(added)
			w1.Spec.Taints = append(w1.Spec.Taints, kubeapi.Taint{Key: fmt.Sprint("mine", added), Effect: "NoSchedule"})
		}
	}
	says(t, c.to(Config{}, "worker: {taints: [{key: gpu, effect: NoSchedule}]}"), succeeds)
	says(t, fmt.Sprint(w1.Spec.Taints), "gpu", fmt.Sprint("mine", added))
}

func TestRunStopsAtEachSignOfHarm(t *testing.T) {
	t.Parallel()
	for sign, harm := range map[string]func(*fakeCluster, *fake.Machine){
		"API server is not ready":   func(_ *fakeCluster, m *fake.Machine) { m.Answers["api"] = "" },
		"NOSPACE":                   func(_ *fakeCluster, m *fake.Machine) { m.Answers["etcd"] = `{"health":"false","reason":"NOSPACE"}` },
		"does not list its members": func(c *fakeCluster, _ *fake.Machine) { c.Members = nil },
		"cp2 does not answer":       func(c *fakeCluster, _ *fake.Machine) { c.Machines["cp2"].SwitchOff() },
		"cp1 is not Ready":          func(_ *fakeCluster, m *fake.Machine) { m.Node.Status.Conditions[0].Status = "False" },
		"with the kubelet v1.33.4":  func(_ *fakeCluster, m *fake.Machine) { m.Node.Status.NodeInfo.KubeletVersion = "v1.33.3" },
		"its Node was deleted":      func(_ *fakeCluster, m *fake.Machine) { m.Node.Metadata.UID = "another" },
		"scheduler is not Ready": func(c *fakeCluster, _ *fake.Machine) {
			c.Objects[kubeapi.KubeSystemPath+"/pods/scheduler"] = object{"metadata": object{"name": "scheduler",
				"labels": object{"tier": "control-plane"}, "ownerReferences": []object{{"kind": "Node", "controller": true}}}}
		},
	} {
		t.Run(sign, func(t *testing.T) {
			c := start(t)
			c.AnswerAll("reboot", dueKernel)
			c.On("cp1 reboot", func() { harm(c, c.Machines["cp1"]) })
			says(t, c.to(Config{Reboot: true}), sign, "!"+succeeds)
			says(t, c.Events, "cp1 reboot\n$")
		})
	}
}

func TestNothingRestartsAfterAnotherControlPlaneHasDied(t *testing.T) {
	t.Parallel()
	all := fake.NodesNamed("cp1 cp2 cp3")
	for name, test := range map[string]struct {
		config   Config
		spec, at string
	}{
		"updates":                    {Config{Patch: true}, all, "cp1 cordoned"},
		"reboot":                     {Config{Reboot: true}, all, "cp1 cordoned"},
		"settings of the rendezvous": {Config{Reboot: true}, fake.NodesNamed("cp1 cp2 cp3 cp4"), "cp1 cordoned"},
		"binary of the rendezvous":   {Config{}, all, "cp1 .*rendezvous"},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, all)
			c.AnswerAll("updates", kernelUpdate)
			c.AnswerAll("reboot", dueKernel)
			for _, m := range c.Machines {
				m.Put("/usr/local/bin/rendezvous", "older")
			}
			c.On(test.at, c.Machines["cp3"].SwitchOff)
			says(t, c.to(test.config, test.spec), "cp3: its Node became NotReady")
		})
	}
}

func TestMachineThatCannotUndoItsJobStaysCordoned(t *testing.T) {
	c := start(t)
	c.Machines["w1"].Answers["reboot"] = dueKernel
	c.On("w1 .*sysctl", func() { c.Machines["w1"].State = "failed health" })
	says(t, c.to(rebootsW1, newSysctl), "is not healthy")
	says(t, c.Events, "!reboot|cordoned false")

	c = newFake(t, specWith(t))
	c.Machines["w1"].Answers["updates"] = kernelUpdate
	c.On("w1 .*updates", func() { c.Machines["w1"].State = "failed health" })
	says(t, c.to(Config{Patch: true})+c.Events, "health failed", "!cordoned false")
}

func TestNoStepFollowsTheLossOfTheLease(t *testing.T) {
	t.Parallel()
	for _, event := range []string{"cordoned true", "reboot"} {
		c := newFake(t, specWith(t))
		c.Machines["w1"].Answers["reboot"] = dueKernel
		theirs := kubeapi.KubeSystemPath + "/pods/theirs"
		c.Objects[theirs] = object{"metadata": object{"labels": object{"app.kubernetes.io/name": session.PodNamePrefix}}}
		c.On(event, c.loseLease)
		says(t, c.to(Config{Common: unrenewed, Reboot: true}), "lost the Lease")
		says(t, c.Events, event+"\n$")
		says(t, fmt.Sprint(c.Objects[theirs]), session.PodNamePrefix)
	}
}

func TestLeaseIsRenewedAndWatchedWhileARunWaits(t *testing.T) {
	c := start(t)
	c.Machines["w1"].Answers["reboot"] = dueKernel
	c.AddPod("db", "w1", "StatefulSet")
	c.Budget = true
	renewals := map[any]bool{}
	c.OnRequest = func(string) {
		if c.Events != "" {
			renewals[decode.Inside(c.Objects[fake.Lease], "spec", "renewTime")] = true
		}
		if len(renewals) == 2 {
			c.loseLease()
		}
	}
	says(t, c.to(Config{Common: patient, Reboot: true}), "error: this run has lost the Lease")
}

func TestLeaseThatIsRenewedIsNotTaken(t *testing.T) {
	c := start(t)
	looks := 0
	c.OnRequest = func(string) {
		looks++
		if looks > 20 {
			return
		}
		says(t, c.Public.String(), "!holderIdentity")
		c.Objects[fake.Lease] = object{"metadata": object{"resourceVersion": fmt.Sprint("theirs", looks/3)},
			"spec": object{"holderIdentity": "cp1", "leaseDurationSeconds": 3, "renewTime": time.Now().Add(-time.Hour)}}
	}
	c.agrees()
}

func TestRunSweepsNothingInAnotherCluster(t *testing.T) {
	c := start(t)
	c.Machines["cp1"].Put(plan.CAFile, "other")
	const name = "muster:gen-apply-deaddead"
	c.Objects["/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/"+name] = object{"metadata": object{"name": name}}
	says(t, c.to(Config{}), "another cluster")
	says(t, fmt.Sprint(c.Objects), name)
}

func TestWhatADrainLeaves(t *testing.T) {
	c := start(t)
	c.Machines["w1"].Answers["reboot"] = dueKernel
	for pod, controller := range map[string]string{"static": "Node", "ended": "", "db": "StatefulSet"} {
		c.AddPod(pod, "w1", controller)
	}
	c.PatchPod("ended", object{"status": object{"phase": "Succeeded"}})
	c.PatchPod("db", object{"spec": object{"volumes": []object{{"emptyDir": object{}}}}})
	c.OnEviction = func(_ string, dryRun bool) (int, object) {
		if !dryRun { // its successor has the same name
			c.PatchPod("db", object{"metadata": object{"uid": "next"}, "spec": object{"nodeName": "cp1"}})
		}
		return 0, nil
	}
	says(t, c.to(Config{Common: patient, Reboot: true}), "emptyDir volumes of: StatefulSet default/web", succeeds)
	says(t, c.Events, "!evict")
}

func TestDrainLeavesASuccessorThatToleratesTheCordon(t *testing.T) {
	c := start(t)
	c.Machines["w1"].Answers["reboot"] = dueKernel
	c.AddPod("db", "w1", "StatefulSet")
	c.OnEviction = func(_ string, dryRun bool) (int, object) {
		if !dryRun {
			c.PatchPod("db", object{"metadata": object{"uid": "next"}})
		}
		return 0, nil
	}
	says(t, c.to(Config{Common: patient, Reboot: true}), succeeds)
	says(t, c.Events, "!evict")
}

func TestBarePodThatAppearsAfterThePlanStays(t *testing.T) {
	c := start(t)
	c.Machines["w1"].Answers["reboot"] = dueKernel
	c.On("cordoned", func() { c.AddPod("debug", "w1", "") })
	says(t, c.to(rebootsW1), "has no controller")
	says(t, c.Events, "!evict|reboot")
}

// The fake's rules judge this test. w3 would fit into the second quiet batch.
func TestQuietBatchTakesNoMachineThatReboots(t *testing.T) {
	all := fake.NodesNamed("cp1 w1 w2 w3")
	c := start(t, all)
	c.Machines["w3"].Answers["reboot"] = dueKernel
	says(t, c.to(Config{Reboot: true}, all, onlyAlice), succeeds)
}

func TestCordonOfAnEarlierRunIsLiftedBeforeTheNextDrain(t *testing.T) {
	all := fake.NodesNamed("cp1 w1 w2 w3")
	c := start(t, all)
	c.Machines["w1"].Answers["reboot"] = dueKernel
	for _, name := range []string{"w2", "w3"} {
		c.Machines[name].Answers["reboot"] = dueKernel
		c.Machines[name].Node.Spec.Unschedulable = true
		c.Machines[name].Node.Metadata.Annotations = map[string]string{rendezvous.CordonAnnotation: "true"}
	}
	says(t, c.to(Config{Reboot: true, MaxUnavailable: limitOf(t, "3")}, all), succeeds)
	says(t, c.Events, "w3 cordoned false\nw1 cordoned true")
}

func TestUndoneJobKeepsTheBaselineOfAnEarlierRun(t *testing.T) {
	c := start(t)
	c.stopAt("w1 .*logins", onlyAlice)
	c.Machines["w1"].FailsAt = "sysctl"
	says(t, c.to(Config{}, onlyAlice, newSysctl), "has rolled back the change")
	says(t, fmt.Sprint(c.Machines["w1"].Node.Metadata.Annotations), "muster-apply-baseline")
}

func TestSettingThatHasWorkedOnOneMachineStays(t *testing.T) {
	c := start(t)
	c.Machines["cp2"].FailsAt = "control-plane"
	says(t, c.to(Config{}, newFlag), "cp2: the step control-plane failed")
	says(t, c.KubeadmConfig(), "scheduler")
}

func TestNameOfAPoolMeansOnlyItsMachines(t *testing.T) {
	const pools = "pools: [{name: p1, role: worker, maxNodes: 2}, {name: p2, role: worker, maxNodes: 2}]"
	c := start(t, pools)
	says(t, c.to(Config{Names: []string{"p1"}}, pools, onlyAlice), succeeds)
	says(t, c.Events, "^p1 .*\n$")
}

func TestRunMakesItsPodAgain(t *testing.T) {
	c := start(t)
	c.On("w1 .*logins", func() {
		maps.DeleteFunc(c.Objects, func(_ string, pod any) bool { return decode.Inside(pod, "spec", "nodeName") == "w1" })
	})
	says(t, c.to(Config{}, onlyAlice), succeeds)
}

func TestAgentThatDoesNotComeBackStopsTheRun(t *testing.T) {
	c := start(t, fake.NodesNamed("cp1 w1"))
	c.AddPod("flannel", "cp1", "DaemonSet")
	container := object{"env": []object{{"value": "api.k8s.muster"}}}
	c.PatchPod("flannel", object{"spec": object{"hostNetwork": true, "containers": []object{container}}})
	c.On("restart flannel", func() { c.PatchPod("flannel", object{"status": nil}) })
	says(t, c.to(Config{}, fake.NodesNamed("cp1 cp2 w1")), "the new pod of the DaemonSet .* is not Ready")
}
