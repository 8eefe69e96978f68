package apply

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"muster/internal/operate/remove"
	"muster/internal/operate/session"
	"muster/test/support/fake"
)

// The tests in this file depend on how long gen waits, so they run in virtual time. The fake's rules judge them too.

func (c *fakeCluster) inVirtualTime(config Config, command func(context.Context, Config) (*session.Plan, error)) string {
	c.T.Helper()
	config.Common.Second = time.Second
	return c.serve(c.T.Context(), config, func(_ context.Context, config Config) (plan *session.Plan, err error) {
		synctest.Test(c.T.(*testing.T), func(t *testing.T) { plan, err = command(t.Context(), config) })
		return plan, err
	})
}

// rebootWorkers reboots the named workers, or all of them.
func (c *fakeCluster) rebootWorkers(config Config) string {
	c.T.Helper()
	for name, m := range c.Machines {
		if name[0] == 'w' {
			m.Answers["reboot"] = dueKernel
		}
	}
	config.Reboot = true
	config.Spec = specWith(c.T, fake.WithWorkers(c.Workers()))
	return c.inVirtualTime(config, Run)
}

func (c *fakeCluster) removeWorker(asked remove.Request) string {
	c.T.Helper()
	return c.removeWorkerWith(Config{}, asked)
}

func (c *fakeCluster) removeWorkerWith(config Config, asked remove.Request) string {
	c.T.Helper()
	asked.Rendezvous = fakeRendezvous{c.Cluster, asked.Node}
	config.Spec = specWith(c.T, fake.WithWorkers(c.Workers()))
	config.Names = []string{asked.Node}
	return c.inVirtualTime(config, func(ctx context.Context, config Config) (*session.Plan, error) {
		run := remove.Config{Common: config.Common, Spec: config.Spec, AcceptDowntime: config.AcceptDowntime}
		plan, _, err := remove.Run(ctx, run, asked)
		return plan, err
	})
}

var onlyW001 = Config{Names: []string{"w001"}}

// startOnW001 starts a workload with all pods on the first of two workers.
func (c *fakeCluster) startOnW001(w fake.Workload) *fake.Workload {
	c.Machines["w002"].Node.Spec.Unschedulable = true
	defer func() { c.Machines["w002"].Node.Spec.Unschedulable = false }()
	return c.Start(w)
}

// timeEvents returns a map that gets the second of each event.
func (c *fakeCluster) timeEvents() map[string]int {
	seconds := map[string]int{}
	c.OnEvent = func(line string) { seconds[strings.TrimSpace(line)] = c.Seconds() }
	return seconds
}

func TestLastOldPodStaysWhileItsReplacementExits(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		workload   fake.Workload
		exitsAfter int
	}{
		"no probe":        {fake.Workload{}, 25},
		"minReadySeconds": {fake.Workload{HasProbe: true, MinReadySeconds: 60}, 50},
		"StatefulSet":     {fake.Workload{Kind: "StatefulSet"}, 5},
		"a sidecar's probe": {fake.Workload{PodSpec: object{"containers": []object{{"name": "app"}, {"readinessProbe": object{}}}}},
			5},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, planeAndTwoWorkers)
			test.workload.Name = "orders"
			test.workload.Replicas = 2
			orders := c.startOnW001(test.workload)
			orders.ExitsAfter = test.exitsAfter
			for range 2 {
				says(t, c.rebootWorkers(Config{}), isWorse, "default/orders", `add -accept-downtime \w+/default/orders`)
				says(t, fmt.Sprint(len(c.ServingOf(orders)), " ", c.Events), "^1 ", "!reboot")
			}
		})
	}
}

func TestInterruptedProbationIsRepeated(t *testing.T) {
	c := start(t, planeAndTwoWorkers)
	orders := c.startOnW001(fake.Workload{Name: "orders", Replicas: 2})
	orders.ExitsAfter = 25
	c.On("evict", func() { c.After(7, c.Kill) })
	says(t, c.rebootWorkers(Config{}), "!"+succeeds)
	says(t, c.rebootWorkers(Config{}), isWorse, "default/orders")
	says(t, c.Events, "!evict")
}

func TestHealthyDrainWaitsOnceForAllWorkloads(t *testing.T) {
	t.Parallel()
	took := map[bool]int{}
	for _, hasProbe := range []bool{true, false} {
		c := newFake(t, specWith(t, planeAndTwoWorkers))
		for _, name := range []string{"a", "b", "c", "d"} {
			c.startOnW001(fake.Workload{Name: name, Replicas: 3, HasProbe: hasProbe})
		}
		seconds := c.timeEvents()
		says(t, c.rebootWorkers(onlyW001), succeeds)
		took[hasProbe] = seconds["w001 reboot"] - seconds["w001 cordoned true"]
	}
	if took[true] >= 30 || took[false] < 30 || took[false] > took[true]+30 {
		t.Errorf("the drain takes %d s with probes, and %d s without", took[true], took[false])
	}
}

func TestMinReadySecondsMayExceedTheTimeout(t *testing.T) {
	c := start(t, planeAndTwoWorkers)
	c.startOnW001(fake.Workload{Name: "slow", Replicas: 2, HasProbe: true, MinReadySeconds: 200})
	seconds := c.timeEvents()
	says(t, c.rebootWorkers(Config{}), succeeds)
	if waited := seconds["evict slow-2"] - seconds["evict slow-1"]; waited < 200 {
		t.Errorf("the last old pod was evicted after %d s", waited)
	}
}

func TestOnlyReplicaThatExitsStopsTheRun(t *testing.T) {
	t.Parallel()
	for name, run := range map[string]func(*fakeCluster) string{
		"drain":    func(c *fakeCluster) string { return c.rebootWorkers(Config{}) },
		"removal":  func(c *fakeCluster) string { return c.removeWorker(remove.Request{Node: "w001"}) },
		"last one": func(c *fakeCluster) string { return c.rebootWorkers(onlyW001) },
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, planeAndTwoWorkers)
			c.startOnW001(fake.Workload{Name: "shop", Replicas: 1}).ExitsAfter = 20
			says(t, run(c), isWorse, "default/shop")
			says(t, c.Events, "!w002|retire")
		})
	}
}

func TestStatefulSetLosesOnePodAtATime(t *testing.T) {
	t.Parallel()
	for _, replicas := range []int{3, 10, 16} {
		c := newFake(t, specWith(t, fake.WithWorkers(4)))
		c.Start(fake.Workload{Name: "db", Kind: "StatefulSet", Replicas: replicas, HasProbe: true})
		says(t, c.rebootWorkers(Config{MaxUnavailable: limitOf(t, "2")}), succeeds)
	}
	c := newFake(t, specWith(t, fake.WithWorkers(4)))
	c.OnePodPerNode = true
	c.Start(fake.Workload{Name: "db", Kind: "StatefulSet", Replicas: 4, HasProbe: true})
	says(t, c.rebootWorkers(Config{MaxUnavailable: limitOf(t, "2")}), "default/db has 3 of 4 pods Ready\n.*lower -max-unavailable")
	says(t, c.rebootWorkers(Config{}), succeeds)
}

func TestStatefulSetWaitsOnceForItsFirstNewPod(t *testing.T) {
	c := start(t, planeAndTwoWorkers)
	db := c.Start(fake.Workload{Name: "db", Kind: "StatefulSet", Replicas: 8})
	seconds := c.timeEvents()
	says(t, c.rebootWorkers(onlyW001), succeeds)
	if took := seconds["w001 reboot"] - seconds["w001 cordoned true"]; took < 50 || took >= 80 {
		t.Errorf("four pods of 7 s each, and one probation, take %d s", took)
	}
	db.ExitsAfter = 25
	says(t, c.rebootWorkers(Config{Names: []string{"w002"}}), isWorse)
	says(t, fmt.Sprint(len(c.ServingOf(db))), "^7$")
}

// The pod is Ready during the first run of each replacement, and at times during its own crash loop.
func TestPodThatCrashedBeforeTheRunStopsNothing(t *testing.T) {
	t.Parallel()
	for _, exitsAfter := range []int{8, 45, 70} {
		for _, replicas := range []int{1, 2} {
			c := newFake(t, specWith(t, fake.WithWorkers(3)))
			c.Start(fake.Workload{Name: "web", Replicas: 3})
			c.Machines["w003"].Node.Spec.Unschedulable = true
			c.Machines["w001"].Node.Spec.Unschedulable = exitsAfter == 70 // its first drain then finds it Ready
			c.Start(fake.Workload{Name: "broken", Replicas: replicas, ExitsAfter: exitsAfter})
			c.Machines["w001"].Node.Spec.Unschedulable = false
			c.Machines["w003"].Node.Spec.Unschedulable = false
			says(t, fmt.Sprintln(exitsAfter, replicas)+c.rebootWorkers(Config{}), succeeds)
		}
	}
}

func TestCrashLoopThatIsReadyInThePlanStopsNothing(t *testing.T) {
	t.Parallel()
	for replicas, want := range map[int]string{1: "no other replica: ReplicaSet default/broken", 2: "!default/broken"} {
		c := newFake(t, specWith(t, fake.WithWorkers(3)))
		c.Start(fake.Workload{Name: "web", Replicas: 3, SlowStart: 75}) // the other pods crash in the meantime
		c.Start(fake.Workload{Name: "broken", Replicas: replicas, ExitsAfter: 70, IsBetweenCrashes: true})
		says(t, c.rebootWorkers(Config{Common: session.Config{Timeout: 90 * time.Second}}), want, succeeds)
	}
}

func TestScaleUpRaisesTheBaseline(t *testing.T) {
	c := start(t, planeAndTwoWorkers)
	c.Deploy(2, 0)
	c.OnEvent = func(line string) {
		switch line {
		case "w001 reboot\n":
			c.SetReplicas(4)
		case "w002 cordoned true\n":
			c.CreatesNoPods = true
		}
	}
	c.Start(fake.Workload{Name: "slow", Replicas: 2}) // its probation gives the new pods time to start
	says(t, c.rebootWorkers(Config{}), isWorse, "default/web has 3 of 4")
}

func TestAnnouncedLossCoversOneWorkloadOfARemoval(t *testing.T) {
	t.Parallel()
	for _, event := range []string{"evict meter", "retire"} {
		c := newFake(t, specWith(t, planeAndTwoWorkers))
		c.Start(fake.Workload{Name: "meter", Replicas: 1, PinnedTo: "w001"})
		c.AddController("ReplicaSet", 1)
		c.AddPod("old", "w001", "ReplicaSet")
		c.OnEvent = func(line string) {
			if line == "evict old\n" {
				c.AddPod("new", "w002", "ReplicaSet")
			} else if strings.Contains(line, event) {
				c.addUnreadyPod("new", "w002", "ReplicaSet")
			}
		}
		says(t, c.removeWorker(remove.Request{Node: "w001"}), "cannot run anywhere.*default/meter", "w001 stays: "+isWorse,
			"default/web has 0 of 1")
	}
}

func TestAnnouncedDowntimeCoversOneWorkload(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		event  string
		fail   func(*fakeCluster)
		events string
	}{
		"unready before it": {"evict old", func(c *fakeCluster) { c.addUnreadyPod("new", "w002", "ReplicaSet") }, "!evict meter"},
		"gone during it":    {"evict meter", func(c *fakeCluster) { delete(c.Objects, fake.DefaultPods+"new") }, "evict meter"},
	} {
		t.Run(name, func(t *testing.T) {
			c := start(t, planeAndTwoWorkers)
			c.Start(fake.Workload{Name: "meter", Replicas: 1, PinnedTo: "w001"})
			c.AddController("ReplicaSet", 1)
			c.AddPod("old", "w001", "ReplicaSet")
			c.OnEvent = func(line string) {
				if line == "evict old\n" {
					c.AddPod("new", "w002", "ReplicaSet")
				}
				if strings.HasPrefix(line, test.event) {
					c.After(3, func() { test.fail(c) })
				}
			}
			says(t, c.rebootWorkers(onlyW001), isWorse, "default/web has 0 of 1")
			says(t, c.Events, test.events, "!reboot")
		})
	}
}

// At each moment, the pod on one of the finished machines is not Ready.
func TestFlappingDaemonSetStopsNoRun(t *testing.T) {
	c := start(t, fake.WithWorkers(4))
	c.Objects[agents] = object{"metadata": object{"namespace": "default", "name": "web", "generation": 1},
		"status": object{"desiredNumberScheduled": 4, "numberAvailable": 3}}
	flap := func() {
		for i := range 4 {
			node := fmt.Sprintf("w%03d", i+1)
			c.AddPod("agent-"+node, node, "DaemonSet")
			if i < 2 && strings.Contains(c.Events, "w002 cordoned false") && c.Seconds()/5%2 == i {
				c.addUnreadyPod("agent-"+node, node, "DaemonSet")
			}
		}
	}
	flap()
	c.OnRequest = func(string) { flap() }
	says(t, c.rebootWorkers(Config{}), succeeds)
}

func TestCrashingDaemonSetPodIsNotInTheBaseline(t *testing.T) {
	c := start(t)
	c.addAgent("w1")
	c.PatchPod("agent", object{"status": object{"containerStatuses": []object{{"lastState": object{"terminated": object{"exitCode": 1}},
		"state": object{"running": object{"startedAt": time.Now().Add(time.Hour)}}}}}})
	c.Machines["w1"].Answers["reboot"] = dueKernel
	c.On("w1 reboot", func() { c.failAgent(1) })
	says(t, c.to(rebootsW1), succeeds)
}
