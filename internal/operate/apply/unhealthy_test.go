package apply

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"muster/internal/operate/kubeapi"
	"muster/internal/operate/remove"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
	"muster/test/support/fake"
)

var threePlanesAndAWorker = fake.NodesNamed("cp1 cp2 cp3 w1")

func (c *fakeCluster) withBobsKey() (names []string) {
	for name, m := range c.Machines {
		if strings.Contains(m.Answers[fake.KeysOf("admin")], bob) {
			names = append(names, name)
		}
	}
	return names
}

func TestUnwellControlPlaneKeepsNoKeyOnTheOthers(t *testing.T) {
	nodes := threePlanesAndAWorker
	for name, test := range map[string]struct {
		node, also, notApplied string
		isOn                   bool
	}{
		"dead":         {"cp3", "worker: {" + newSysctl + "}", "cp3 +not applied: the whole spec", false},
		"dead founder": {"cp1", "{}", "cp1 +not applied: the whole spec", false},
		"upgrade":      {"cp3", newer, "not applied: all but these changes of users, .* on cp3", false},
		"dead etcd":    {"cp2", newFlag, "not applied: all but these changes of users, .* on cp2", true},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, nodes)
			m := c.Machines[test.node]
			etcd := m.Answers["etcd"]
			m.Answers["etcd"] = ""
			if !test.isOn {
				m.SwitchOff()
			}
			says(t, c.to(Config{}, nodes, onlyAlice, test.also), test.notApplied, succeeds)
			says(t, fmt.Sprint(c.withBobsKey()), `^\[`+test.node+`]$`)
			says(t, c.Events, "!cordoned|kubelet|control-plane|download|addons")
			if strings.Contains(c.Events, "sysctl") != (name == "dead") {
				t.Error(c.Events)
			}
			m.Answers["etcd"] = etcd
			m.SwitchOn()
			says(t, c.to(Config{}, nodes, onlyAlice, test.also), "!not applied|add-on", succeeds)
			c.agrees(nodes, onlyAlice, test.also)
		})
	}
}

func TestDeadControlPlaneStopsWhatCouldCostTheQuorum(t *testing.T) {
	nodes := threePlanesAndAWorker
	c := start(t, nodes)
	c.Machines["cp3"].SwitchOff()
	for _, patch := range []string{newFlag, newSysctl, newMaxPods} {
		says(t, c.to(Config{}, nodes, patch), "cp3 +refused: all control planes have to take part", "!(?s)refused: .*refused: ")
	}
	c.AnswerAll("etcd", "")
	says(t, c.to(Config{}, nodes, onlyAlice), "refused: its member of etcd is not healthy")
	says(t, c.Events, "^$")
}

// breaksAtBoot runs an update after which a machine has another answer.
func (c *fakeCluster) breaksAtBoot(name, question string, config Config, patches ...string) {
	c.T.Helper()
	m := c.Machines[name]
	c.AnswerAll("updates", kernelUpdate)
	c.On(name+" reboot", func() { m.Answers[question] = "lost" })
	config.Patch = true
	config.Reboot = true
	says(c.T, c.to(config, patches...), "later runs stop at "+name)
	says(c.T, fmt.Sprint(m.Node.Spec.Unschedulable, m.Node.Metadata.Annotations[rolling.BaselineAnnotation]), `^true.*"broken":"\w`)
}

func TestUpdateThatMendsAtTheNextBootIsInstalled(t *testing.T) {
	for name, question := range map[string]string{"w1": "peer", "cp1": "etcd"} {
		t.Run(question, func(t *testing.T) {
			c := start(t, threePlanesAndAWorker)
			m := c.Machines[name]
			sound := m.Answers[question]
			c.breaksAtBoot(name, question, Config{}, threePlanesAndAWorker)
			m.Answers["updates"] = "update driver 3\nlisted\n"
			c.On(name+" .*updates", func() {
				m.State = fake.Unconfirmed
				c.On(name+" reboot", func() { m.Answers[question] = sound })
			})
			says(t, c.to(Config{Patch: true, Reboot: true}, threePlanesAndAWorker), name+" +warning: .*left it broken", succeeds)
			says(t, c.Events, "(?s)"+name+" files updates confirm.*"+name+" cordoned false.*cp3 reboot")
			c.agrees(threePlanesAndAWorker)
		})
	}
}

func TestBrokenMachineHoldsUpAllOthersUntilTheyAreNamed(t *testing.T) {
	workers := fake.WithWorkers(3)
	c := start(t, workers)
	c.breaksAtBoot("w001", "peer", Config{NoDrain: true}, workers)
	says(t, c.to(Config{}, workers, newFlag), "w001: it does not work yet")
	says(t, c.Events, "^$")

	marks := c.Machines["w001"].Node.Metadata.Annotations
	marks[rolling.BaselineAnnotation] = strings.ReplaceAll(marks[rolling.BaselineAnnotation], "cp1", "gone")
	says(t, c.to(Config{Patch: true}, workers), "w001: .*no longer reaches a pod on cp1")
	says(t, c.Events, "!updates|cordoned")

	says(t, c.to(Config{Patch: true, Names: []string{"w002"}}, workers), "w001 +warning: .*left it broken", succeeds)
	c.Machines["w002"].SwitchOff()
	c.Machines["w002"].Node.Spec.Taints = []kubeapi.Taint{{Key: "node.cilium.io/agent-not-ready", Effect: "NoSchedule"}}
	says(t, c.to(Config{Patch: true, Names: []string{"w003"}}, workers), "w003 +refused: .*fix w001 and w002")
}

func TestPackageThatOutlastsItsUndoStaysOnOneMachine(t *testing.T) {
	const agent = "packages: {extra: [agent]}"
	c := start(t)
	c.On("cp1 .*packages", func() {
		c.Machines["cp1"].State = fake.Unconfirmed
		c.Machines["cp1"].Answers["peer"] = "lost"
	})
	says(t, c.to(Config{}, agent), "cp1: the step confirm failed.*: a new pod no longer reaches", "later runs stop at cp1")
	says(t, c.Events, "cp1 cordoned true\n$")
	says(t, c.to(Config{}, agent), "later runs stop at cp1")
	says(t, c.Events, "!cp2 .*packages")
}

func TestNextRunBeginsWhereAnUpdateHasFailed(t *testing.T) {
	c := start(t)
	c.AnswerAll("updates", kernelUpdate)
	c.Machines["cp2"].FailsAt = "updates"
	for _, names := range [][]string{{"cp2"}, nil} {
		says(t, c.to(Config{Patch: true, Names: names}), "cp2: the step updates failed")
		says(t, c.Events, "cp2 cordoned false\n$", "!w1 cordoned")
	}
}

func TestFirstMachineWithAnUpdateGoesAlone(t *testing.T) {
	workers := fake.WithWorkers(6)
	c := start(t, workers)
	c.AnswerAll("updates", kernelUpdate)
	c.Machines["cp1"].Answers["updates"] = "update tzdata 2\nlisted\n"
	says(t, fmt.Sprint(c.sizesFor(Config{Patch: true, MaxUnavailable: limitOf(t, "3")}, workers)), `^\[1 1 3 2]$`)
}

func TestBetweenDoesNotWaitForTheMachineThatIsDrainedAlready(t *testing.T) {
	c := start(t)
	c.AnswerAll("updates", kernelUpdate)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	c.On("w1 .*updates", interrupt)
	says(t, c.apply(ctx, Config{Spec: specWith(t), Patch: true, Reboot: true}), "context canceled")
	var progress strings.Builder
	says(t, c.to(Config{Common: session.Config{Progress: &progress}, Patch: true, Reboot: true, Between: "exit 0"}), succeeds)
	says(t, progress.String(), "w1: reboot", "!-between, before w1", "-between, before cp1")
}

func TestNoPlanCountsOnABrokenMachineThatItDoesNotCheck(t *testing.T) {
	workers := fake.WithWorkers(2)
	c := start(t, workers)
	c.breaksAtBoot("w001", "peer", Config{}, workers)
	c.AddPod("web", "w002", "ReplicaSet")
	for _, cordoned := range []bool{true, false} {
		c.Machines["w001"].Node.Spec.Unschedulable = cordoned
		says(t, c.to(Config{Common: dryRun, Patch: true, Names: []string{"w002"}}, workers), "w002 +refused: .*: fix w001")
		says(t, c.remove(t.Context(), Config{Common: dryRun, Spec: specWith(t, workers)}, remove.Request{Node: "w002"}),
			"w001 +warning: .*left it broken", "w002 +warning: no other machine")
		says(t, c.to(Config{Common: dryRun, Patch: true}, workers), "!refused|allows no other node")
	}
}
