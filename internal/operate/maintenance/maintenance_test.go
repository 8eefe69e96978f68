package maintenance

import (
	"context"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"muster/internal/generate"
	"muster/internal/operate/apply"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/remove"
	"muster/internal/operate/session"
	"muster/internal/rendezvous"
	"muster/test/support/fake"
)

const (
	succeeds = "error: <nil>"
	tainted  = "controlPlane: null"
)

var says = fake.Says

type object = kubeapi.Object

// testCluster runs commands in virtual time. The fake's rules judge them too.
type testCluster struct {
	*fake.Cluster
	nodes string
	spec  *generate.Result
	// stop cancels the present command.
	stop context.CancelFunc
}

func start(t *testing.T, nodes string, patches ...string) *testCluster {
	t.Parallel()
	spec := fake.SpecWith(t, append(patches, tainted, fake.NodesNamed(nodes))...)
	return &testCluster{Cluster: fake.New(t, spec), nodes: nodes, spec: spec}
}

// run returns the plan and the error as text.
func (c *testCluster) run(command func(context.Context, session.Config) (*session.Plan, error)) (said string) {
	c.T.Helper()
	common := session.Config{User: session.NewUserName(), By: "alice@laptop", Login: c.Login, Findings: c.Findings, Progress: io.Discard,
		Timeout: time.Minute, PollInterval: time.Second, Confirm: context.Cause, Show: func(p *session.Plan) { c.Show(p.String()) }}
	c.Begin(fake.Run{User: common.User, Second: time.Second})
	defer c.End()
	synctest.Test(c.T.(*testing.T), func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		c.stop = stop
		plan, err := command(ctx, common)
		if err == nil {
			c.Succeeded()
		}
		said = fmt.Sprintf("%verror: %v", plan, err)
	})
	return said
}

func (c *testCluster) config(common session.Config, node string, accepted ...string) Config {
	config := Config{Common: common, Spec: c.spec, Node: node, Backup: c.Backup}
	config.Consent.Downtime = accepted
	config.SilentStores = func(context.Context) (names []string) {
		for name, m := range c.Machines {
			if m.StoreIsDown {
				names = append(names, name)
			}
		}
		return names
	}
	return config
}

func (c *testCluster) drain(node string, accepted ...string) string {
	c.T.Helper()
	return c.run(func(ctx context.Context, common session.Config) (*session.Plan, error) {
		return Drain(ctx, c.config(common, node, accepted...))
	})
}

func (c *testCluster) uncordon(node string) string {
	c.T.Helper()
	return c.run(func(ctx context.Context, common session.Config) (*session.Plan, error) {
		return Uncordon(ctx, c.config(common, node))
	})
}

func (c *testCluster) apply(config apply.Config, patches ...string) string {
	c.T.Helper()
	config.Spec = fake.SpecWith(c.T, append(patches, tainted, fake.NodesNamed(c.nodes))...)
	return c.run(func(ctx context.Context, common session.Config) (*session.Plan, error) {
		config.Common = common
		return apply.Run(ctx, config)
	})
}

func (c *testCluster) nightJob() string {
	c.T.Helper()
	c.AnswerAll("reboot", "the kernel 6.1.0-99-amd64\n")
	return c.apply(apply.Config{NoSpec: true, Patch: true, Reboot: true})
}

func (c *testCluster) wantMaintenance(node string, want bool) {
	c.T.Helper()
	if got := session.NewNode(c.Machines[node].Node).IsUnderMaintenance(); got != want {
		c.T.Errorf("%s is under maintenance: %v, want %v", node, got, want)
	}
}

func (c *testCluster) wantNoMarks(node string) {
	c.T.Helper()
	n := c.Machines[node].Node
	says(c.T, fmt.Sprint(n.Spec.Unschedulable, n.Metadata.Annotations), "^false", "!muster-(maintenance|apply-(cordoned|baseline|evicted))")
}

func TestWorkerGoesAndReturns(t *testing.T) {
	c := start(t, "cp1 w1 w2 w3")
	web := c.Start(fake.Workload{Name: "web", Replicas: 3})
	db := c.Start(fake.Workload{Name: "db", Replicas: 1, PinnedTo: "w1"})
	c.AddService("web", "workload", "web")
	says(t, c.drain("w1"), "until the machine is uncordoned.*default/db", "!backup", succeeds)
	says(t, fmt.Sprint(web.Nodes(), c.Machines["w1"].Node.Metadata.Annotations[rendezvous.EvictedAnnotation]), "!w1|\"web\"", `"db"`)
	says(t, c.drain("w1"), "nothing to change", succeeds)

	c.On("w2 cordoned true", c.Machines["w1"].SwitchOff)
	for range 2 { // it goes off during the first one
		says(t, c.nightJob(), "w1 +assumes: .*under maintenance", "!not applied:|w1 +warning", succeeds)
		says(t, c.Events, "w2 reboot", "w3 reboot", "!w1 ")
	}
	says(t, c.uncordon("w1"), "w1 is not uncordoned: w1 is not Ready")
	c.wantMaintenance("w1", true)

	c.Machines["w1"].SwitchOn()
	says(t, c.uncordon("w1")+fmt.Sprint(len(c.ServingOf(db))), succeeds+"1")
	c.wantNoMarks("w1")
	says(t, c.uncordon("w1"), "nothing to change", succeeds)
}

func TestNightJobDoesNotTakeTheLastWorker(t *testing.T) {
	c := start(t, "cp1 w1 w2")
	c.Start(fake.Workload{Name: "web", Replicas: 2})
	says(t, c.drain("w1"), succeeds)
	says(t, c.nightJob(), "w2 +refused: ")
	says(t, c.Events, "^$")
}

func TestUnhealthyMachineStaysUnderMaintenance(t *testing.T) {
	c := start(t, "cp1 w1 w2")
	w1 := c.Machines["w1"]
	w1.Answers["mounts"] = "/dev/sdb /srv/data ext4 defaults 0 2\n"
	says(t, c.drain("w1"), succeeds)
	for question, answer := range map[string]string{"peer": "lost", "problem": "flannel crashes", "missing-mounts": "/srv/data"} {
		w1.Answers[question] = answer
		says(t, c.uncordon("w1"), "w1 is not uncordoned")
		c.wantMaintenance("w1", true)
		delete(w1.Answers, question)
	}
	says(t, c.uncordon("w1"), succeeds)
}

func TestMachineThatIsNotReadyIsOnlyMarked(t *testing.T) {
	c := start(t, "cp1 w1 w2")
	w1 := c.Machines["w1"]
	w1.SwitchOff()
	says(t, c.drain("w1"), "it is not drained, because it is not Ready", succeeds)
	c.wantMaintenance("w1", true)
	w1.SwitchOn()
	w1.Answers["peer"] = "lost"
	says(t, c.uncordon("w1"), "no longer reaches a pod")
}

func TestSpecChangeWaitsUnlessItNamesTheMachine(t *testing.T) {
	const sysctl = `system: {sysctl: {vm.swappiness: "7"}}`
	c := start(t, "cp1 w1 w2")
	says(t, c.drain("w1"), succeeds)
	says(t, c.apply(apply.Config{}, sysctl), "w1 +not applied: the whole spec, because it is under maintenance", succeeds)
	says(t, c.Events, "w2 ", "!w1 ")
	says(t, c.apply(apply.Config{Names: []string{"w1"}}, sysctl), "!not applied|uncordon", succeeds)
	c.wantMaintenance("w1", true)
	c.Machines["w1"].Answers["peer"] = "lost"
	says(t, c.uncordon("w1"), "no longer reaches a pod")
}

func TestFailedDrainLeavesTheMachineInService(t *testing.T) {
	for name, test := range map[string]struct {
		workload fake.Workload
		harm     func(*fake.Workload)
		want     string
	}{
		"pods return": {fake.Workload{Name: "web", Replicas: 2, ReturnsTo: "w1"}, func(*fake.Workload) {}, "default/web would be down"},
		"pods exit":   {fake.Workload{Name: "web", Replicas: 2}, func(w *fake.Workload) { w.ExitsAfter = 5 }, "default/web"},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, "cp1 w1 w2")
			test.harm(c.Start(test.workload))
			says(t, c.drain("w1"), "(?s)do not power it off.*"+test.want)
			if c.Machines["w1"].Node.Spec.Unschedulable {
				t.Error("it is still cordoned")
			}
		})
	}
}

func TestPodThatWouldLeaveItsDataIsRefused(t *testing.T) {
	c := start(t, "cp1 w1 w2")
	wiki := c.Start(fake.Workload{Name: "wiki", Replicas: 1, PodSpec: object{
		"volumes":    []object{{"name": "v", "hostPath": object{"path": "/srv/wiki"}}},
		"containers": []object{{"volumeMounts": []object{{"name": "v"}}}}}})
	says(t, c.drain(wiki.Nodes()[0]), "refused: .*without its data.*-accept-downtime replicaset/default/wiki")
	says(t, c.drain(wiki.Nodes()[0], "replicaset/default/wiki"), succeeds)
	says(t, c.Events, "!evict")
}

func TestKilledRunsResume(t *testing.T) {
	c := start(t, "cp1 w1 w2")
	db := c.Start(fake.Workload{Name: "db", Replicas: 1, PinnedTo: "w1"})
	kill := func() {
		c.Kill()
		c.stop()
	}
	for _, event := range []string{"cordoned true", "evict db"} {
		c.On(event, kill)
		says(t, c.drain("w1"), "!"+succeeds)
		c.wantMaintenance("w1", false)
	}
	says(t, c.drain("w1"), succeeds)
	c.On("cordoned false", kill)
	says(t, c.uncordon("w1"), "!"+succeeds)
	says(t, c.uncordon("w1")+fmt.Sprint(len(c.ServingOf(db))), "pods which wait for it", succeeds+"1")
	c.wantNoMarks("w1")
}

func TestKubectlUncordonEndsTheMaintenance(t *testing.T) {
	c := start(t, "cp1 w1 w2")
	says(t, c.drain("w1"), succeeds)
	c.Machines["w1"].Node.Spec.Unschedulable = false
	says(t, c.nightJob(), succeeds)
	says(t, c.Events, "(?s)w1 reboot.*w1 cordoned false")
	c.wantNoMarks("w1")
}

func TestQuorum(t *testing.T) {
	for name, test := range map[string]struct {
		nodes string
		harm  func(*fake.Machine)
		want  string
	}{
		"three":        {"cp1 cp2 cp3", func(*fake.Machine) {}, "(?s)backup.*" + succeeds},
		"two":          {"cp1 cp2", func(*fake.Machine) {}, "refused: .*fewer than three.*" + apiService},
		"one is off":   {"cp1 cp2 cp3", (*fake.Machine).SwitchOff, "refused: .*cp2 is not healthy"},
		"one of four":  {"cp1 cp2 cp3 cp4", (*fake.Machine).SwitchOff, "refused: .*cp2 is not healthy"},
		"one of five":  {"cp1 cp2 cp3 cp4 cp5", (*fake.Machine).SwitchOff, succeeds},
		"etcd is sick": {"cp1 cp2 cp3", func(m *fake.Machine) { m.Answers["etcd"] = "" }, "refused: .*cp2 is not healthy"},
		"store":        {"cp1 cp2 cp3", func(m *fake.Machine) { m.StoreIsDown = true }, "refused: .*cp2 is not healthy"},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, test.nodes)
			test.harm(c.Machines["cp2"])
			says(t, c.drain("cp1"), test.want)
		})
	}
}

func TestSickControlPlaneCanBeDrained(t *testing.T) {
	c := start(t, "cp1 cp2 cp3")
	c.Machines["cp3"].Answers["etcd"] = ""
	says(t, c.drain("cp3"), succeeds)
	says(t, c.uncordon("cp3"), "not uncordoned: .*etcd is not healthy")
}

func TestQuorumIsCheckedAfterTheDrain(t *testing.T) {
	c := start(t, "cp1 cp2 cp3")
	c.On("cordoned true", func() { c.Machines["cp2"].Answers["etcd"] = "" })
	says(t, c.drain("cp1"), "do not power it off: .*quorum")
	c.wantNoMarks("cp1")
}

func TestOnlyControlPlaneNeedsConsent(t *testing.T) {
	c := start(t, "cp1 w1")
	says(t, c.drain("cp1"), "refused: ")
	says(t, c.drain("cp1", apiService), "the API may be down", succeeds)
	says(t, c.uncordon("cp1"), succeeds)
}

func TestVIPNeedsAnotherHolder(t *testing.T) {
	c := start(t, "cp1 cp2 cp3", "kubernetes: {virtualIP: 10.0.0.100}")
	c.Machines["cp2"].Answers["keepalived"] = "failed"
	c.Machines["cp3"].Answers["keepalived"] = "failed"
	says(t, c.drain("cp1"), "refused: .*the API endpoint")
	says(t, c.drain("cp2"), succeeds)
}

// storeWithQuorum is a rendezvous that a refused removal never changes.
type storeWithQuorum struct{ remove.Rendezvous }

func (storeWithQuorum) CheckStore(context.Context) error { return nil }

func TestControlPlaneUnderMaintenanceCountsAsDown(t *testing.T) {
	c := start(t, "cp1 cp2 cp3 w1 w2")
	says(t, c.drain("cp3"), succeeds)
	const first = ".*under maintenance: first run gen uncordon cp3"
	says(t, c.drain("cp2"), "refused: "+first)
	says(t, c.run(func(ctx context.Context, common session.Config) (*session.Plan, error) {
		request := remove.Request{Node: "cp2", Rendezvous: storeWithQuorum{}}
		plan, _, err := remove.Run(ctx, remove.Config{Common: common, Spec: c.spec}, request)
		return plan, err
	}), "refused: "+first)
	says(t, c.apply(apply.Config{}, "kubernetes: {version: v1.34.3}"), "cp3 +refused: "+first)
	for _, change := range []func(){func() {}, c.Machines["cp3"].SwitchOff} {
		change()
		says(t, c.nightJob(), "cp1, cp2 +not applied: "+first, succeeds)
		says(t, c.Events, "w1 reboot", "w2 reboot", "!cp")
	}

	c.Machines["cp3"].SwitchOn()
	c.Machines["cp3"].StoreIsDown = true
	says(t, c.uncordon("cp3"), "not uncordoned: its rendezvous")
	c.Machines["cp3"].StoreIsDown = false
	c.Machines["cp2"].SwitchOff()
	says(t, c.uncordon("cp3"), succeeds)
}
