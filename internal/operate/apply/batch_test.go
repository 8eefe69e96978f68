package apply

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	goruntime "runtime"
	"strings"
	"testing"
	"time"

	"muster/internal/base/pick"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
	"muster/test/support/fake"
)

const newMaxPods = "kubernetes: {kubelet: {maxPods: 200}}"

func limitOf(t testing.TB, text string) rolling.MaxUnavailable {
	limit, err := rolling.ParseMaxUnavailable(text)
	must(t, err)
	return limit
}

// sizesFor returns the sizes of the batches in which a change reaches the machines.
func (c *fakeCluster) sizesFor(config Config, patches ...string) (sizes []int) {
	config.Spec = specWith(c.T, patches...)
	config.Common.DryRun = true
	said := c.serve(c.T.Context(), config, func(ctx context.Context, config Config) (*session.Plan, error) {
		return session.Run(ctx, config.Common, config.Spec.Cluster, func(ctx context.Context, s *session.Session) (session.Work, error) {
			found, err := buildRunPlan(ctx, s, requestFor(c.T, config))
			must(c.T, err)
			for _, b := range found.batcher.SplitIntoBatches(pick.Where(found.machines, (*comparedMachine).needsNodeUpdate),
				found.jobs.isDisruptive,
				false) {
				sizes = append(sizes, len(b.Machines))
			}
			return session.Work{Plan: found.plan}, nil
		})
	})
	says(c.T, said, succeeds)
	return sizes
}

func TestSizesOfBatches(t *testing.T) {
	workers := fake.WithWorkers(10)
	c := start(t, workers)
	for _, test := range []struct {
		limit, change string
		reboot        bool
		want          string
	}{
		{"1", onlyAlice, false, "[1 1 2 4 3]"},
		{"9", newSysctl, false, "[1 1 2 4 3]"},
		{"1", newMaxPods, false, "[1 1 1 1 1 1 1 1 1 1 1]"},
		{"4", newLogin, false, "[1 4 4 2]"},
		{"100%", newMaxPods, false, "[1 10]"},
		{"100%", "system: {kernelArguments: [nosmt]}", true, "[1 9 1]"}, // one has to take the pods
		{"50%", "worker: {kubernetes: {kubelet: {maxPods: 200}}}", false, "[1 5 4]"},
	} {
		got := c.sizesFor(Config{MaxUnavailable: limitOf(t, test.limit), Reboot: test.reboot}, workers, test.change)
		if fmt.Sprint(got) != test.want {
			t.Errorf("%s with %s: %v, want %s", test.change, test.limit, got, test.want)
		}
	}
}

func TestManyWorkersChangeTogetherWithLittleOutput(t *testing.T) {
	workers := fake.WithWorkers(32)
	c := start(t, workers)
	c.Forgets = true
	var progress strings.Builder
	says(t, c.to(Config{Common: session.Config{Progress: &progress, Timeout: time.Minute}}, workers, onlyAlice),
		"cp1, w001, w002, w003, w004 and 28 more",
		succeeds)
	says(t, progress.String(), "w001: done", "\n  w016, w017, .* and 11 more\n", "!w020: ", `32 of 33 machines; about \d+ \w+ left`)
	for name, m := range c.Machines {
		says(t, name+m.Answers[fake.KeysOf("admin")], "alice", "!bob")
	}
}

func TestFailureStartsNoFurtherBatch(t *testing.T) {
	workers := fake.WithWorkers(7)
	c := start(t, workers)
	c.Machines["w002"].FailsAt = "kubelet"
	c.Together = []string{"w002", "w003"}
	config := Config{Common: patient, MaxUnavailable: limitOf(t, "3")}
	says(t, c.to(config, workers, newMaxPods), "w002: the step kubelet failed")
	says(t, c.Events, "w001", "w003", "!w004")
	c.Machines["w002"].FailsAt = ""
	says(t, c.to(config, workers, newMaxPods), succeeds)
	c.agrees(workers, newMaxPods)
}

// Both replicas of a service are in one batch.
func TestBatchKeepsAReplica(t *testing.T) {
	workers := fake.WithWorkers(4)
	c := start(t, workers)
	for _, name := range []string{"w001", "w002", "w003"} {
		c.Machines[name].Answers["reboot"] = "the kernel\n"
	}
	c.AddController("ReplicaSet", 2)
	c.AddPod("first", "w002", "ReplicaSet")
	c.AddPod("second", "w003", "ReplicaSet")
	looks := 0
	c.OnRequest = func(path string) {
		if strings.Contains(c.Events, "evict first") && path == "/api/v1/namespaces/default/pods" {
			looks++
		}
		if looks == 5 {
			looks++
			c.AddPod("third", "w004", "ReplicaSet")
			c.Note("replaced")
		}
	}
	c.On("evict second", func() { c.AddPod("fourth", "w004", "ReplicaSet") })
	says(t, c.to(Config{Common: patient, Reboot: true, MaxUnavailable: limitOf(t, "2")}, workers), succeeds)
	says(t, c.Events, "(w00[23] cordoned true\n){2}evict first\nreplaced\nevict second\nw00[23] reboot")
}

func TestBudgetStopsAWholeBatch(t *testing.T) {
	workers := fake.WithWorkers(5)
	c := start(t, workers)
	c.AnswerAll("reboot", "the kernel\n")
	c.AddPod("db", "w002", "StatefulSet")
	c.OnEviction = func(string, bool) (int, object) { return http.StatusTooManyRequests, object{"message": "the budget"} }
	says(t, c.to(Config{Reboot: true, MaxUnavailable: limitOf(t, "2")}, workers), "w001 and w002: the drain did not finish.*the budget")
	says(t, c.Events, "w001 cordoned false", "w002 cordoned false", "!w00. reboot")
}

func TestBetween(t *testing.T) {
	workers := fake.WithWorkers(4)
	c := start(t, workers)
	log := filepath.Join(t.TempDir(), "log")
	// Every other call fails.
	const command = `echo "$MUSTER_NEXT_NODES" >>%q; echo 2 volumes are degraded; exit $(($(wc -l <%[1]q) %% 2))`
	config := Config{Common: session.Config{Progress: new(strings.Builder)}, Between: fmt.Sprintf(command, log),
		MaxUnavailable: limitOf(t, "2")}
	says(t, c.to(config, workers, onlyAlice), succeeds)
	says(t, c.to(config, workers, onlyAlice, newMaxPods), succeeds)
	calls, err := os.ReadFile(log)
	must(t, err)
	says(t, string(calls), "^cp1\ncp1\nw001 w002\nw001 w002\nw003 w004\nw003 w004\n$")
	says(t, fmt.Sprint(config.Common.Progress), "-between: exit status 1: 2 volumes are degraded", "!wc -l")

	says(t, c.to(Config{Between: "no-such-command"}, workers, onlyAlice), "-between cannot be run: .*no-such-command")
	says(t, c.Events, "^$")
}

// cost is what it takes to remove an SSH key from all machines.
type cost struct {
	took           time.Duration
	requests, heap float64
}

func liveHeap() float64 {
	goruntime.GC()
	var stats goruntime.MemStats
	goruntime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}

// removeKey reads the heap when the last job starts. It has the planned spec, and all that gen knows of the machines.
func removeKey(b *testing.B, workers int) (spent cost) {
	nodes := fake.WithWorkers(workers)
	c := newFake(b, specWith(b, nodes))
	c.Forgets = true
	c.JobTime = time.Second
	c.Start(fake.Workload{Name: "web", Replicas: 2}) // it has no probe
	before := liveHeap()
	jobs := 0
	c.OnEvent = func(string) {
		jobs++
		if jobs == len(c.Machines) {
			spent.heap = liveHeap() - before
		}
	}
	config := Config{Common: patient, Spec: specWith(b, nodes, onlyAlice)}
	begin := time.Now()
	said := c.apply(b.Context(), config)
	spent.took = time.Since(begin)
	spent.requests = float64(c.Requests.Load())
	if !strings.Contains(said, succeeds) || jobs != len(c.Machines) {
		b.Fatal(said)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(spent.took.Seconds(), "s")
	b.ReportMetric(spent.requests, "requests")
	b.ReportMetric(spent.heap/mebibyte, "MiB")
	return spent
}

// BenchmarkBatches removes an SSH key from the fake cluster, whose jobs take a second each.
func BenchmarkBatches(b *testing.B) {
	var small, large cost
	b.Run("50", func(b *testing.B) { small = removeKey(b, 50) })
	b.Run("500", func(b *testing.B) {
		large = removeKey(b, 500)
		if small.requests > 0 {
			b.ReportMetric(large.requests/small.requests, "times-the-requests")
			b.ReportMetric(large.heap/small.heap, "times-the-memory")
		}
	})
	b.Run("500-one-at-a-time", func(b *testing.B) {
		usual := rolling.MaxBatchSize
		rolling.MaxBatchSize = 1
		defer func() { rolling.MaxBatchSize = usual }()
		took := removeKey(b, 500).took
		if large.took > 0 {
			b.ReportMetric(took.Seconds()/large.took.Seconds(), "times-as-long")
		}
	})
}
