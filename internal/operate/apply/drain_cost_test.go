package apply

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"muster/internal/generate"
	"muster/internal/operate/session"
	"muster/test/support/fake"
)

// crowded has workers with 30 pods each, which all wait for a reboot.
func crowded(t testing.TB, workers int) *fakeCluster {
	c := newFake(t, specWith(t, fake.WithWorkers(workers)))
	c.Forgets = true
	c.Crowd()
	c.AnswerAll("reboot", "the kernel\n")
	return c
}

// planBytes counts the objects that a plan with a drain of each machine reads.
func (c *fakeCluster) planBytes(spec *generate.Result) float64 {
	c.ObjectBytes = 0
	says(c.T, c.apply(c.T.Context(), Config{Common: dryRun, Spec: spec, Reboot: true}), "w001, .* drain\n", "!no other", succeeds)
	return float64(c.ObjectBytes)
}

// drainBytes counts from the cordon of one worker to the end of the run.
func (c *fakeCluster) drainBytes(spec *generate.Result) float64 {
	c.On("cordoned true", func() { c.ObjectBytes = 0 })
	says(c.T, c.apply(c.T.Context(), Config{Common: patient, Spec: spec, Reboot: true, Names: []string{"w001"}}), succeeds)
	says(c.T, c.Events, "(evict .*\n){30}w001 reboot")
	return float64(c.ObjectBytes)
}

func TestDrainsReadNoPodsOfOtherNodes(t *testing.T) {
	t.Parallel()
	var plans, drains []float64
	for _, workers := range []int{12, 24} {
		c, spec := crowded(t, workers), specWith(t, fake.WithWorkers(workers))
		plans = append(plans, c.planBytes(spec))
		drains = append(drains, c.drainBytes(spec))
	}
	if plans[1] > 2.1*plans[0] || drains[1] > 1.01*drains[0] {
		t.Errorf("with twice the workers, plans read %v bytes, and drains %v", plans, drains)
	}
}

// visitBytes reboots all workers, and returns the objects that the third visit and the last but one read.
func (c *fakeCluster) visitBytes(spec *generate.Result) (early, late float64) {
	var visits []int
	c.OnEvent = func(line string) {
		if strings.HasPrefix(line, "w") && strings.HasSuffix(line, "cordoned true\n") {
			visits = append(visits, c.ObjectBytes)
			c.ObjectBytes = 0
		}
	}
	says(c.T, c.apply(c.T.Context(), Config{Common: patient, Spec: spec, Reboot: true}), succeeds)
	return float64(visits[3]), float64(visits[len(visits)-1])
}

func TestChecksDoNotGrowWithTheFinishedWork(t *testing.T) {
	t.Parallel()
	const workers = 12
	if early, late := crowded(t, workers).visitBytes(specWith(t, fake.WithWorkers(workers))); late > 1.05*early {
		t.Errorf("an early visit reads %v bytes, and a late one %v", early, late)
	}
}

func TestLongRunStopsForAWorkloadThatItHasMovedEarlier(t *testing.T) {
	t.Parallel()
	c := crowded(t, 6)
	c.On("w004 cordoned false", func() { c.FailInCrowd("w001-29") })
	says(t, c.to(Config{Reboot: true}, fake.WithWorkers(6)), isWorse, "crowd/w001-pair-14 has 1 of 2")
	says(t, c.Events, "!w005")
}

// drainCosts reads the heap at the plan's last eviction. It has the planned spec, and all that gen knows of the cluster.
func drainCosts(b *testing.B, workers int) map[string]float64 {
	c, costs := crowded(b, workers), map[string]float64{}
	before := liveHeap()
	last := fmt.Sprintf("/w%03d-29/eviction", workers)
	c.OnRequest = func(path string) {
		if strings.HasSuffix(path, last) {
			costs["memory"] = liveHeap() - before
		}
	}
	spec := specWith(b, fake.WithWorkers(workers))
	costs["plan-objects"] = c.planBytes(spec)
	costs["plan-with-calls"] = costs["plan-objects"] + float64(c.CallBytes)
	costs["drain"] = c.drainBytes(spec)
	_, costs["last-drain"] = c.visitBytes(spec)
	b.ReportMetric(0, "ns/op")
	for name, size := range costs {
		b.ReportMetric(size/1024, "KiB-"+name)
	}
	return costs
}

// timeDrain reboots one of 50 workers in real seconds. The reboot takes no time, and ten workloads have all their pods
// on that worker, so no probation overlaps with anything.
func timeDrain(b *testing.B, hasProbes bool) {
	const workers = 50
	c := crowded(b, workers)
	if !hasProbes {
		c.RemoveProbesOfCrowd()
	}
	var cordoned, rebooted time.Time
	c.OnEvent = func(line string) {
		switch line {
		case "w001 cordoned true\n":
			cordoned = time.Now()
			c.ObjectBytes = 0
		case "w001 reboot\n":
			rebooted = time.Now()
		}
	}
	config := Config{Common: session.Config{Timeout: time.Minute, Second: time.Second}, Reboot: true, Names: []string{"w001"}}
	says(b, c.to(config, fake.WithWorkers(workers)), succeeds)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(rebooted.Sub(cordoned).Seconds(), "s-drain")
	b.ReportMetric(time.Since(rebooted).Seconds(), "s-after-reboot")
	b.ReportMetric(float64(c.ObjectBytes)/1024, "KiB")
}

// BenchmarkDrains plans a reboot of all machines, drains one, and then all others. It also times one drain with and
// without the probation of new pods.
func BenchmarkDrains(b *testing.B) {
	b.Run("with-probes", func(b *testing.B) { timeDrain(b, true) })
	b.Run("without-probes", func(b *testing.B) { timeDrain(b, false) })
	var small map[string]float64
	b.Run("50", func(b *testing.B) { small = drainCosts(b, 50) })
	b.Run("500", func(b *testing.B) {
		large := drainCosts(b, 500)
		for name := range small {
			b.ReportMetric(large[name]/small[name], "times-the-"+name)
		}
	})
}
