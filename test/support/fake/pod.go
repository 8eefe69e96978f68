package fake

import (
	"slices"
	"time"

	"muster/internal/operate/kubeapi"
)

// This file plays the kubelets and the scheduler for the pods of a Workload.

const (
	// startSeconds is the time from a pod's placement until it is Ready.
	startSeconds = 3
	// graceSeconds is the time from a pod's eviction until it is gone.
	graceSeconds = 4
)

type pod struct {
	name, node string
	// slowStart and revision are those of its workload's template.
	slowStart, revision int
	podState
	// startsIn is the time until its container starts. runsFor is the time since then.
	startsIn, runsFor int
	// exitsAfter is how long each run of its container lasts. It is 0 for a pod that works.
	exitsAfter int
	// endsIn is the time until a terminating pod is gone.
	endsIn int
	// cannotPull is true if it was started while its machine's answer "pull" was "fails", until that changes.
	cannotPull bool
	published  *podState
	// changedAt is when its condition Ready last changed. It is zero for a pod from before the first command.
	changedAt time.Time
	// patchedAt is when somebody has overwritten its status. It is zero once the kubelet has restored the status.
	patchedAt time.Time
}

// podState is the part of a pod that shows in its status.
type podState struct {
	isPlaced, isReady, isTerminating bool
	restarts                         int
}

// works reports whether the pod answers requests, and will continue to. A pod that is about to exit only looks Ready.
func (p *pod) works() bool { return p.isReady && !p.isTerminating && p.exitsAfter == 0 }

func (p *pod) start(m *Machine) {
	p.node = m.name()
	p.isPlaced = true
	p.isReady = false
	p.startsIn = startSeconds + p.slowStart
	p.runsFor = 0
	p.cannotPull = m.Answers["pull"] == "fails"
}

func (p *pod) terminate() {
	if p.isTerminating {
		return
	}
	p.isTerminating = true
	if p.isPlaced {
		p.endsIn = graceSeconds
	}
}

// runSecond restarts a container that exits after 10 s, and doubles that time up to 300 s. A terminating pod keeps its
// condition Ready. Source: pkg/kubelet/kubelet.go of Kubernetes 1.37.
func (p *pod) runSecond(m *Machine) {
	p.cannotPull = p.cannotPull && m.Answers["pull"] == "fails"
	switch {
	case m.isOff():
	case p.isTerminating:
		p.endsIn--
	case p.cannotPull:
	case p.startsIn > 0:
		p.startsIn--
	case p.exitsAfter > 0 && p.runsFor >= p.exitsAfter:
		p.startsIn = min(300, 10<<min(p.restarts, 5))
		p.restarts++
		p.runsFor = 0
	default:
		p.runsFor++
	}
	p.isReady = p.startsIn == 0 && !p.cannotPull && !m.isOff()
}

// status gives times in real seconds.
func (p *pod) status() object {
	ready := "False"
	if p.isReady {
		ready = "True"
	}
	if !p.isPlaced {
		return object{"conditions": []object{{"type": "PodScheduled", "status": "False"}}}
	}
	status := object{"conditions": []object{{"type": "Ready", "status": ready, "lastTransitionTime": p.changedAt}}}
	if p.restarts == 0 {
		return status
	}
	started := time.Now().Add(-time.Duration(p.runsFor) * time.Second)
	state := object{"running": object{"startedAt": started}}
	if p.startsIn > 0 {
		state = object{"waiting": object{"reason": "CrashLoopBackOff"}}
	}
	last := object{"exitCode": 1, "startedAt": started.Add(-time.Duration(p.exitsAfter) * time.Second), "finishedAt": started}
	status["containerStatuses"] = []object{{"restartCount": p.restarts, "state": state, "lastState": object{"terminated": last}}}
	return status
}

func (c *Cluster) publishPod(p *pod) {
	if p.published != nil && *p.published == p.podState && p.restarts == 0 {
		return
	}
	if c.clock.seconds > 0 && (p.published == nil || p.published.isReady != p.isReady) {
		p.changedAt = time.Now()
	}
	state := p.podState
	p.published = &state
	patch := object{"spec": object{"nodeName": p.node}, "status": p.status()}
	if p.isTerminating {
		patch["metadata"] = object{"deletionTimestamp": "2027-01-01T00:00:00Z", "deletionGracePeriodSeconds": graceSeconds}
	}
	c.PatchPod(p.name, patch)
}

func (c *Cluster) patchPodStatus(name string, patch object) {
	c.PatchPod(name, patch)
	for _, w := range c.workloads {
		if p := w.pod(name); p != nil {
			p.patchedAt = time.Now()
		}
	}
}

// restoreStatus plays the kubelet's status manager, which runs every ten seconds.
func (c *Cluster) restoreStatus(p *pod) {
	if !p.patchedAt.IsZero() && c.clock.seconds%10 == 0 && c.Objects[DefaultPods+p.name] != nil {
		p.patchedAt = time.Time{}
		c.PatchPod(p.name, object{"status": p.status()})
	}
}

func (c *Cluster) createPod(w *Workload, name string, revision int) {
	w.made++
	w.pods = append(w.pods, &pod{name: name, exitsAfter: w.ExitsAfter, slowStart: w.SlowStart, revision: revision})
	container := object{}
	if w.HasProbe {
		container["readinessProbe"] = object{}
	}
	spec := object{"containers": []object{container}}
	if w.PinnedTo != "" {
		spec["nodeSelector"] = object{w.Name: "here"}
	}
	c.Objects[DefaultPods+name] = object{"spec": spec, "metadata": w.podMetadata(name, revision)}
	if w.PodSpec != nil {
		c.PatchPod(name, object{"spec": w.PodSpec})
	}
}

// schedule puts each new pod on the node that has the fewest pods of its workload.
func (c *Cluster) schedule(w *Workload) {
	for _, p := range w.activePods() {
		if p.isPlaced || c.PlacesNoPods {
			continue
		}
		if m := c.Machines[w.ReturnsTo]; m != nil && m.Node.IsReady() {
			p.start(m)
			continue
		}
		free := c.namesWhere(func(m *Machine) bool {
			if w.Kind == "DaemonSet" { // it has a pod on each of the first workers
				return !m.isPlane() && !slices.Contains(w.Nodes(), m.name())
			}
			return m.takesPods() && (w.PinnedTo == "" || w.PinnedTo == m.name()) && (!c.OnePodPerNode || len(w.podsOn(m.name())) == 0)
		})
		if w.Kind == "DaemonSet" {
			free = free[:min(1, len(free))]
		}
		if len(free) > 0 {
			p.start(c.Machines[slices.MinFunc(free, func(a, b string) int { return len(w.podsOn(a)) - len(w.podsOn(b)) })])
		}
	}
}

func (m *Machine) takesPods() bool {
	repels := func(t kubeapi.Taint) bool { return t.Effect != "PreferNoSchedule" }
	return m.Node.IsReady() && !m.Node.Spec.Unschedulable && !slices.ContainsFunc(m.Node.Spec.Taints, repels)
}

// restartPods follows a reboot.
func (c *Cluster) restartPods(m *Machine) {
	c.noteStoppedEndpoints(m.name())
	for _, w := range c.workloads {
		for _, p := range w.podsOn(m.name()) {
			p.start(m)
		}
	}
	c.sendRequests()
}

// ResetProbes plays a restarted kubelet before 1.35: the pods with a probe are unready until its next run.
func (c *Cluster) ResetProbes(node string, seconds int) {
	for _, w := range c.workloads {
		for _, p := range w.podsOn(node) {
			if w.HasProbe {
				p.isReady = false
				p.startsIn = seconds
			}
		}
	}
	c.sendRequests()
}
