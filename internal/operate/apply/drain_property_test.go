package apply

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"muster/internal/operate/remove"
	"muster/internal/operate/session"
	"muster/test/support/fake"
)

var drainSeeds = flag.Int("drain-seeds", 60, "the number of clusters that TestServicesAnswerUnlessThePlanNamesThem draws")

// drawnCluster has random workloads and Services, which change at random moments of a run.
type drawnCluster struct {
	*fakeCluster
	random    *rand.Rand
	workloads []*fake.Workload
	// returning lists the workloads whose pods return to a cordoned node, and their Services.
	returning []string
	// hasAccident is true if a pod may be lost, or a workload may shrink to one pod.
	hasAccident bool
	story       strings.Builder
}

func drawOne[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func (c *drawnCluster) drawWorker() string { return fmt.Sprintf("w%03d", 1+c.random.IntN(c.Workers())) }

func (c *drawnCluster) drawWorkload(name string) {
	w := fake.Workload{Name: name, Replicas: drawOne(c.random, 1, 2, 2, 2, 3, 4), HasProbe: c.random.IntN(3) > 0,
		Kind:      drawOne(c.random, "Deployment", "Deployment", "Rollout", "StatefulSet", "DaemonSet", "Database"),
		SlowStart: drawOne(c.random, 0, 5, 20)}
	switch placement := c.random.IntN(8); {
	case w.Kind == "DaemonSet":
		w.Replicas = min(w.Replicas, 2)
	case placement == 0:
		w.PinnedTo = c.drawWorker()
	case placement == 1:
		w.ReturnsTo = c.drawWorker()
		c.returning = append(c.returning, "default/"+name, "default/"+name+"-first")
	case placement == 2:
		w.PodSpec = withHostPath(drawOne(c.random, "/srv/data", "/etc/localtime"), false)
	}
	crowded := drawOne(c.random, "", "w001") // the only node that takes pods while the workload starts
	for node, m := range c.Machines {
		m.Node.Spec.Unschedulable = crowded != "" && node != crowded && w.PinnedTo == "" && w.Kind != "DaemonSet"
	}
	c.workloads = append(c.workloads, c.Start(w))
	for _, m := range c.Machines {
		m.Node.Spec.Unschedulable = false
	}
	c.AddService(name, "workload", name)
	if w.Kind == "StatefulSet" && c.random.IntN(2) == 0 {
		c.AddService(name+"-first", fake.PodNameLabel, name+"-0")
	}
	fmt.Fprintf(&c.story, "%s %s on %v: probe %t, slow start %d, pinned to %q, returns to %q, %v\n", w.Kind, name,
		c.workloads[len(c.workloads)-1].Nodes(), w.HasProbe, w.SlowStart, w.PinnedTo, w.ReturnsTo, w.PodSpec["volumes"])
}

// drawChange happens at some second of the run, after its plan.
func (c *drawnCluster) drawChange(mayBeAccident bool) {
	w, second := drawOne(c.random, c.workloads...), drawOne(c.random, 0, c.random.IntN(30), c.random.IntN(200))
	name, change := "a rollout", func() { c.RollOut(w) }
	switch choice := c.random.IntN(3); {
	case choice == 0 && mayBeAccident:
		name = "the loss of a pod"
		change = func() { c.LosePod(w) }
		c.hasAccident = true
	case choice == 1 && w.Kind != "DaemonSet" && (w.PodSpec == nil || mayBeAccident):
		replicas := drawOne(c.random, 2, 3, 5)
		if mayBeAccident {
			replicas = drawOne(c.random, 1, replicas)
			c.hasAccident = true
		}
		name = fmt.Sprint("a scaling to ", replicas)
		change = func() { c.Resize(w, replicas) }
	case w.PodSpec != nil: // a rollout would move the pods away from their data
		return
	}
	c.After(1+second, change)
	fmt.Fprintf(&c.story, "after %d s, %s: %s\n", 1+second, w.Name, name)
}

var acceptedGroup = regexp.MustCompile(`\w+/(default/[\w-]+)`)

// The fake's client judges each run. A run may stop only after an accident, or for pods that return to their node, and
// then the flags in its message let it finish.
func TestServicesAnswerUnlessThePlanNamesThem(t *testing.T) {
	t.Parallel()
	for seed := range uint64(*drainSeeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, *sweepSeed))
			c := &drawnCluster{fakeCluster: start(t, fake.WithWorkers(drawOne(random, 2, 3, 4))), random: random}
			c.Forgets = true
			for _, name := range []string{"a", "b", "c"} {
				c.drawWorkload(name)
			}
			mayBeAccident := random.IntN(2) == 0
			for range random.IntN(5) {
				c.drawChange(mayBeAccident)
			}
			command := drawOne(random, "all", "all", "w001", "remove", "no drain")
			run := func(accepted []string) string {
				config := Config{Common: session.Config{Timeout: 5 * time.Minute}, NoDrain: command == "no drain", AcceptDowntime: accepted}
				switch command {
				case "remove":
					return c.removeWorkerWith(config, remove.Request{Node: "w001", LoseVolumes: true})
				case "w001":
					config.Names = []string{command}
				}
				return c.rebootWorkers(config)
			}
			t.Logf("%s\n%s", command, &c.story)
			var accepted []string
			for said := run(nil); !strings.HasSuffix(said, succeeds); said = run(accepted) {
				if c.hasAccident && strings.Contains(said, "but its data is still on") { // a lost pod was replaced on another node
					return
				}
				known := len(accepted)
				for _, flag := range acceptedGroup.FindAllStringSubmatch(said[strings.Index(said, "\nerror: "):], -1) {
					if !slices.Contains(accepted, flag[0]) && (c.hasAccident || slices.Contains(c.returning, flag[1])) {
						accepted = append(accepted, flag[0])
					}
				}
				if len(accepted) == known {
					t.Fatalf("the run stops:\n%s\n%s", said, c.Events)
				}
			}
		})
	}
}
