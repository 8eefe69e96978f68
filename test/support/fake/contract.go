package fake

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/rendezvous/health"
)

// This file has the rule that a run leaves nothing worse than it found it, and starts no machine once something is worse.
// The rule reads the cluster's own state, so a wrong or missing read of gen does not affect it.

// outset is the cluster as the present run has found it.
type outset struct {
	ready map[string]*Machine
	// serving counts the workload's Ready pods before the run last stopped some. It is 0 until then.
	serving int
	// losesPods is true if the plan says that pods will have no node.
	losesPods bool
}

func (c *Cluster) noteOutset() {
	c.outset = outset{ready: map[string]*Machine{}}
	for name, m := range c.Machines {
		m.isChanged = false
		m.isRemoved = false
		m.beganWorse = ""
		if m.Node.IsReady() {
			c.outset.ready[name] = m
		}
	}
}

// noteDisturbance comes before the pods of a machine stop.
func (c *Cluster) noteDisturbance(m *Machine) {
	if c.workload != nil && len(c.podsOn(m.name())) > 0 {
		c.outset.serving = max(c.outset.serving, len(c.Serving()))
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
	if c.workload == nil || isCordoned || c.outset.losesPods {
		return ""
	}
	if has, wants := len(c.Serving()), min(c.outset.serving, c.workload.replicas); has < wants {
		return fmt.Sprintf("%d of %d pods serve", has, wants)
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
	if c.workload != nil && len(c.Serving()) < c.workload.replicas {
		overview.Incomplete = append(overview.Incomplete, health.Workload{Namespace: "default", Kind: "ReplicaSet", Name: "web"})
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
	delete(c.Machines, name)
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
