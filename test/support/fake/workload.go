package fake

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"muster/internal/base/pick"
	"muster/internal/decode"
)

// Workload is a controller in the namespace default that replaces its pods.
type Workload struct {
	// Kind is ReplicaSet, which is the default, StatefulSet, DaemonSet, Deployment, or a custom resource: a Rollout is
	// like a Deployment, and a Database creates pods itself, and has neither a selector nor spec.replicas.
	Name, Kind string
	// MinAvailable is its disruption budget.
	Replicas, MinAvailable, MinReadySeconds int
	HasProbe                                bool
	// ExitsAfter makes each pod that is created from now on Ready for that many seconds, and then exit, again and again.
	ExitsAfter int
	// IsBetweenCrashes makes such pods Ready when Start returns. Otherwise they wait for their restart.
	IsBetweenCrashes bool
	// PinnedTo is the only node that its selector allows, if any.
	PinnedTo string
	// ReturnsTo is a node that its pods prefer even while it is cordoned, if any.
	ReturnsTo string
	// SlowStart is added to the seconds that each pod needs to start.
	SlowStart int
	// PodSpec is merged into the spec of its pods. It may be nil.
	PodSpec object

	pods []*pod
	made int
	// revision numbers its pod template. oldReplicas is spec.replicas of the ReplicaSet with the previous one.
	generation, revision, oldReplicas int
	// status is what its controller has last written. version counts these writes.
	status  controllerStatus
	version int
	outset  workloadOutset
}

type controllerStatus struct{ wanted, replicas, ready, current int }

// Start adds a workload, and lets its pods start. If they exit, they have been in a crash loop for some time.
func (c *Cluster) Start(w Workload) *Workload {
	w.Kind = cmp.Or(w.Kind, "ReplicaSet")
	c.pin(w)
	c.workloads = append(c.workloads, &w)
	for range (1 + startSeconds + w.SlowStart) * (1 + w.Replicas) {
		c.runPods(&w)
		c.control(&w)
	}
	for _, p := range pick.Where(w.pods, func(p *pod) bool { return p.exitsAfter > 0 }) {
		p.restarts = 5
		p.startsIn = 20
		p.runsFor = 0
		p.isReady = w.IsBetweenCrashes
		if p.isReady {
			p.startsIn = 0
		}
	}
	c.control(&w)
	c.publishWorkloads()
	return &w
}

// Create adds a workload whose pods were created age ago, and have not started yet.
func (c *Cluster) Create(w Workload, age time.Duration) {
	w.Kind = cmp.Or(w.Kind, "ReplicaSet")
	c.pin(w)
	c.workloads = append(c.workloads, &w)
	c.excuse(&w)
	c.publishWorkloads()
	for _, p := range w.pods {
		c.PatchPod(p.name, object{"metadata": object{"creationTimestamp": virtualEpoch.Add(-age).Format(time.RFC3339)}})
	}
}

// virtualEpoch is the time at which a command in testing/synctest begins.
var virtualEpoch = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

func (c *Cluster) pin(w Workload) {
	if w.PinnedTo != "" {
		c.Machines[w.PinnedTo].Node.Metadata.Labels[w.Name] = "here"
	}
}

// Deploy starts the ReplicaSet web, whose pods have a readiness probe.
func (c *Cluster) Deploy(replicas, minAvailable int) {
	c.Start(Workload{Name: "web", Replicas: replicas, MinAvailable: minAvailable, HasProbe: true})
}

// SetReplicas sets spec.replicas of the first workload.
func (c *Cluster) SetReplicas(replicas int) {
	c.workloads[0].Replicas = replicas
	c.control(c.workloads[0])
}

// RollOutBroken plays a Deployment with a new template that never becomes Ready. It has taken one pod from the old ReplicaSet.
func (c *Cluster) RollOutBroken(node string) {
	c.Objects["/api/v1/namespaces/rollout/pods/next"] = object{"spec": object{"nodeName": node}, "metadata": object{"name": "next",
		"uid": "next", "namespace": "rollout", "ownerReferences": []object{{"kind": "ReplicaSet", "name": "next", "controller": true}}}}
	c.SetReplicas(c.workloads[0].Replicas - 1)
}

func (c *Cluster) playSecond() {
	for _, w := range c.workloads {
		c.runPods(w)
		c.control(w)
	}
	c.sendRequests()
}

func (c *Cluster) runPods(w *Workload) {
	w.pods = slices.DeleteFunc(w.pods, func(p *pod) bool {
		m := c.Machines[p.node]
		if m != nil {
			p.runSecond(m)
			c.restoreStatus(p)
		}
		if p.isPlaced && (m == nil || m.isOff()) {
			w.outset.hasLostNode = true
		}
		isGone := c.Objects[DefaultPods+p.name] == nil || (p.isPlaced && m == nil) || (p.isTerminating && p.endsIn <= 0)
		if isGone {
			delete(c.Objects, DefaultPods+p.name)
		}
		return isGone
	})
}

// control plays the workload's controller and the scheduler.
func (c *Cluster) control(w *Workload) {
	if c.ControllerHangs {
		return
	}
	counted := w.pods
	if w.Kind == "StatefulSet" {
		c.controlStatefulSet(w)
	} else {
		c.controlReplicaSets(w)
		counted = w.activePods()
	}
	c.schedule(w)
	ready := pick.Where(counted, func(p *pod) bool { return p.isReady })
	status := controllerStatus{wanted: w.Replicas, replicas: len(counted), ready: len(ready), current: len(w.activePods())}
	if status != w.status {
		w.status = status
		w.version++
	}
}

// controlReplicaSets rolls out with maxSurge 1 and maxUnavailable 0.
func (c *Cluster) controlReplicaSets(w *Workload) {
	updated := pick.Where(w.activePodsOf(w.revision), func(p *pod) bool { return p.isReady })
	w.oldReplicas = max(0, min(w.oldReplicas, w.Replicas-len(updated)))
	c.controlReplicaSet(w, w.revision-1)
	c.controlReplicaSet(w, w.revision)
}

func (w *Workload) replicasOf(revision int) int {
	switch revision {
	case w.revision:
		return min(w.Replicas, w.Replicas+1-w.oldReplicas)
	case w.revision - 1:
		return w.oldReplicas
	}
	return 0
}

func (w *Workload) activePodsOf(revision int) []*pod {
	return pick.Where(w.activePods(), func(p *pod) bool { return p.revision == revision })
}

// controlReplicaSet replaces a pod as soon as it terminates, and deletes unready and new pods first. The status leaves
// out terminating pods. Source: manageReplicas and calculateStatus in pkg/controller/replicaset of Kubernetes 1.37.
func (c *Cluster) controlReplicaSet(w *Workload, revision int) {
	active, replicas := w.activePodsOf(revision), w.replicasOf(revision)
	ready := pick.Where(active, func(p *pod) bool { return p.isReady })
	for _, p := range slices.Concat(ready, pick.Without(active, ready))[min(len(active), replicas):] {
		p.terminate()
	}
	for len(w.activePodsOf(revision)) < replicas && !c.CreatesNoPods {
		c.createPod(w, fmt.Sprint(w.Name, "-", w.made+1), revision)
	}
}

// controlStatefulSet creates a pod when its name is free, and all earlier pods are Ready. The status counts terminating
// pods, except in currentReplicas. Source: processReplica and computeReplicaStatus in pkg/controller/statefulset of
// Kubernetes 1.37.
func (c *Cluster) controlStatefulSet(w *Workload) {
	for ordinal := w.Replicas; ordinal < w.made; ordinal++ {
		if p := w.pod(fmt.Sprint(w.Name, "-", ordinal)); p != nil {
			p.terminate()
		}
	}
	for ordinal := range w.Replicas {
		name := fmt.Sprint(w.Name, "-", ordinal)
		p := w.pod(name)
		if p == nil && !c.CreatesNoPods {
			c.createPod(w, name, 0)
		}
		if p == nil || !p.isReady || p.isTerminating {
			return
		}
	}
}

func (c *Cluster) publishWorkloads() {
	for _, w := range c.workloads {
		for _, p := range w.pods {
			if c.Objects[DefaultPods+p.name] != nil {
				c.publishPod(p)
			}
		}
		c.publishOwners(w)
	}
}

// AddController gives the pods of AddPod a controller that wants some replicas. It creates no pods.
func (c *Cluster) AddController(kind string, replicas int) (place string) {
	place = controllerPath(kind, "web")
	c.Objects[place] = object{"spec": object{"replicas": replicas}}
	return place
}

// evict lets the pod of a Workload terminate. Any other pod is gone at once, because its test plays what follows.
func (c *Cluster) evict(place, name string) {
	i := slices.IndexFunc(c.workloads, func(w *Workload) bool { return w.pod(name) != nil })
	if i < 0 {
		delete(c.Objects, place)
		return
	}
	w := c.workloads[i]
	c.beforeEviction(w, w.pod(name))
	w.pod(name).terminate()
	c.sendRequests()
	c.control(w)
}

func (w *Workload) pod(name string) *pod {
	if i := slices.IndexFunc(w.pods, func(p *pod) bool { return p.name == name }); i >= 0 {
		return w.pods[i]
	}
	return nil
}

func (w *Workload) activePods() []*pod {
	return pick.Where(w.pods, func(p *pod) bool { return !p.isTerminating })
}

func (w *Workload) podsOn(node string) []*pod {
	return pick.Where(w.pods, func(p *pod) bool { return p.node == node })
}

// Nodes returns the node of each pod that is not terminating.
func (w *Workload) Nodes() (names []string) {
	for _, p := range w.activePods() {
		names = append(names, p.node)
	}
	return names
}

// Serving returns the pods of the first workload that really serve.
func (c *Cluster) Serving() []string { return c.ServingOf(c.workloads[0]) }

// ServingOf returns the pods that really serve, whatever their status says.
func (c *Cluster) ServingOf(w *Workload) (names []string) {
	for _, p := range w.pods {
		if m := c.Machines[p.node]; p.works() && m != nil && !m.isOff() {
			names = append(names, p.name)
		}
	}
	return names
}

// podsOn returns the names of a node's pods in the namespace default.
func (c *Cluster) podsOn(node string) (names []string) {
	for place, stored := range c.Objects {
		if name, is := strings.CutPrefix(place, DefaultPods); is && (decode.Free{V: stored}).Text("spec", "nodeName") == node {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

func (c *Cluster) budgetsAllow(ending []string) bool {
	isReady := func(name string) bool {
		m := c.Machines[decode.Free{V: c.Objects[DefaultPods+name]}.Text("spec", "nodeName")]
		return m != nil && !m.isOff() && decode.Inside(c.Objects[DefaultPods+name], "status", "conditions") != nil
	}
	if c.Budget {
		return !slices.ContainsFunc(ending, isReady)
	}
	return !slices.ContainsFunc(c.workloads, func(w *Workload) bool {
		serving := c.ServingOf(w)
		left := len(pick.Without(serving, ending))
		return left < len(serving) && left < w.MinAvailable
	})
}

// AddLocalVolume binds the claim db/data to the disk of a machine.
func (c *Cluster) AddLocalVolume(node string) {
	c.Machines[node].Node.Metadata.Labels["disk"] = "a"
	term := object{"matchExpressions": []object{{"key": "disk", "operator": "In", "values": []string{"a"}}}}
	c.Objects["/api/v1/persistentvolumes/a"] = object{"status": object{"phase": "Bound"}, "spec": object{"local": object{},
		"claimRef":     object{"namespace": "db", "name": "data"},
		"nodeAffinity": object{"required": object{"nodeSelectorTerms": []object{term}}}}}
}
