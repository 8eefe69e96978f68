package fake

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/health"
)

// This file has the rule that a run leaves nothing worse than it found it, and starts no machine once something is worse.
// The rule reads the cluster's own state, so a wrong or missing read of gen does not affect it.

// outset is the cluster as the present run has found it.
type outset struct {
	ready map[string]*Machine
}

// workloadOutset is a workload as the present run has found it.
type workloadOutset struct {
	// serving counts the pods that served before the run first stopped one. It is 0 until then.
	serving     int
	isDisturbed bool
	// mayBeDown is true if the plan announces its downtime, and mayBeLost if the plan announces its loss.
	mayBeDown, mayBeLost bool
	// hasLostNode is true if a machine has died or left with one of its pods, which gen may not have seen yet.
	hasLostNode bool
}

func (w *Workload) noteAnnouncements(plan string) {
	isNamedAfter := func(words string) bool {
		return regexp.MustCompile(words + `.*default/` + w.Name + `\b`).MatchString(plan)
	}
	isAccepted := regexp.MustCompile(`-accept-downtime:.* ` + strings.ToLower(w.Kind) + `/default/` + w.Name + `\b`).MatchString(plan)
	w.outset.mayBeLost = isAccepted || isNamedAfter("(cannot run anywhere|-force ends)")
	w.outset.mayBeDown = w.outset.mayBeLost || isNamedAfter("until the machine is uncordoned")
}

func (c *Cluster) noteOutset() {
	c.outset = outset{ready: map[string]*Machine{}}
	for _, w := range c.workloads {
		w.outset = workloadOutset{}
	}
	for name, m := range c.Machines {
		m.isChanged = false
		m.isRemoved = false
		m.beganWorse = ""
		if m.Node.IsReady() && (m.Node.Metadata.Annotations[rendezvous.MaintenanceAnnotation] == "" || !m.Node.Spec.Unschedulable) {
			c.outset.ready[name] = m
		}
	}
}

// noteDisturbance comes before the pods of a machine stop.
func (c *Cluster) noteDisturbance(m *Machine) {
	for _, w := range c.workloads {
		if !w.outset.isDisturbed && len(w.podsOn(m.name())) > 0 {
			w.outset.isDisturbed = true
			w.outset.serving = len(c.ServingOf(w))
		}
	}
}

// beforeEviction demands that a workload keeps a pod that really serves, and that a StatefulSet loses one at a time.
func (c *Cluster) beforeEviction(w *Workload, p *pod) {
	if !p.works() || w.outset.mayBeDown || w.outset.hasLostNode {
		return
	}
	working := len(pick.Where(w.pods, (*pod).works))
	wanted := min(w.outset.serving, w.Replicas)
	if working == 1 && wanted > 1 {
		c.breaks("%s is evicted, although no other pod of %s serves", p.name, w.Name)
	}
	if w.Kind == "StatefulSet" && working < wanted {
		c.breaks("%s is evicted, although only %d of %d pods of the StatefulSet serve", p.name, working, wanted)
	}
}

// loss says what is worse than before the run, or is empty. It leaves out the machines that are being changed.
func (c *Cluster) loss(changing *Machine) string {
	isCordoned := false
	for _, name := range slices.Sorted(maps.Keys(c.outset.ready)) {
		m := c.outset.ready[name]
		isCordoned = isCordoned || (m.cordonedNow && c.Machines[name] == m)
		switch {
		case m == changing, m.atGate, m.isRemoved, m.isOfPool && (!m.isChanged || m.isScaledIn()):
		case c.Machines[name] != m:
			return name + " is gone"
		case !m.Node.IsReady():
			return name + " is not Ready"
		}
	}
	for _, w := range c.workloads {
		has, wants := len(c.ServingOf(w)), min(w.outset.serving, w.Replicas)
		if has < wants && !isCordoned && !w.outset.mayBeLost && w.Kind != "DaemonSet" {
			return fmt.Sprintf("%d of %d pods of %s serve", has, wants, w.Name)
		}
	}
	return ""
}

// beforeStart is for a cordon, a reboot, and a job that restarts something. The machines of a larger batch work at the same
// time, so they are judged by the moment at which their batch began.
func (c *Cluster) beforeStart(m *Machine) {
	loss := m.beganWorse
	if !m.atGate || c.run.MaxUnavailable <= 1 {
		loss = c.loss(m)
	}
	if isHeld := strings.Contains(m.Node.Metadata.Annotations[baseline], `"broken"`); loss != "" && !isHeld {
		c.breaks("%s is disturbed, although %s", m.name(), loss)
	}
}

// Succeeded is for a command that has ended without an error.
func (c *Cluster) Succeeded() {
	c.Lock()
	defer c.Unlock()
	if loss := c.loss(nil); loss != "" && c.Events != "" {
		c.breaks("the command succeeds, although %s", loss)
	}
}

// Findings plays the rendezvous' health report. It has the nodes that are not Ready, and each machine's answer "problem".
func (c *Cluster) Findings(context.Context) (found []health.Finding, _ error) {
	c.Lock()
	defer c.Unlock()
	for _, name := range c.namesWhere(func(m *Machine) bool { return !m.Node.IsReady() || m.Answers["problem"] != "" }) {
		finding := health.Finding{Level: health.SeverityBroken, Machine: name, About: health.AboutNode, Text: "NotReady"}
		if m := c.Machines[name]; m.Node.IsReady() {
			finding.About = "kubelet"
			finding.Text = m.Answers["problem"]
		}
		found = append(found, finding)
	}
	return found, nil
}

// Overview plays that of the rendezvous.
func (c *Cluster) Overview(context.Context) *health.Overview {
	c.Lock()
	defer c.Unlock()
	ready := map[string]bool{}
	for _, m := range c.Machines {
		ready[m.Node.Metadata.UID] = m.Node.IsReady()
	}
	overview := &health.Overview{Nodes: health.NodeReadinessDigest(ready)}
	for _, w := range c.workloads {
		if w.status.ready < w.status.wanted {
			overview.Incomplete = append(overview.Incomplete, health.Workload{Namespace: "default", Kind: w.Kind, Name: w.Name})
		}
	}
	for _, p := range c.crowd.byName {
		if p.unready > 0 {
			overview.Incomplete = append(overview.Incomplete, health.Workload{Namespace: "crowd", Kind: "ReplicaSet", Name: p.app})
		}
	}
	return overview
}

// ScaleIn plays the Cluster Autoscaler, which taints and deletes a Node between two requests of gen. Its event stays.
func (c *Cluster) ScaleIn(name string) {
	m := c.Machines[name]
	m.Node.Spec.Taints = append(m.Node.Spec.Taints, kubeapi.Taint{Key: "ToBeDeletedByClusterAutoscaler", Effect: "NoSchedule"})
	c.nodeEvents = append(c.nodeEvents, nodeEvent{m.Node.Metadata.UID, kubeapi.Event{Reason: "ScaleDown"}})
	for _, w := range c.workloads { // the run has not caused this loss, and may never have seen these pods
		w.outset.serving -= len(pick.Where(w.podsOn(name), (*pod).works))
	}
	delete(c.Machines, name)
	c.playSecond() // its pods have ended before its Node
}

func (m *Machine) isScaledIn() bool {
	return slices.ContainsFunc(m.Node.Spec.Taints, func(t kubeapi.Taint) bool {
		return t.Key == "ToBeDeletedByClusterAutoscaler" || t.Key == "karpenter.sh/disrupted"
	})
}

type nodeEvent struct {
	uid string
	kubeapi.Event
}

func (c *Cluster) eventsOf(uid string) []nodeEvent {
	return pick.Where(c.nodeEvents, func(e nodeEvent) bool { return e.uid == uid })
}
