package fake

import (
	"regexp"
	"slices"
	"time"

	"muster/internal/base/pick"
	"muster/internal/decode"
)

// This file has the rule that a Service answers each request, unless the plan names it. A client calls each Service
// every second, and right after each eviction and reboot.

type service struct {
	name, label, value string
	isNamed            bool
	// isDown is true from a failed request until the next answer.
	isDown bool
}

// AddService adds a Service in the namespace default that selects the pods with a label. Each pod of a Workload has
// the label "workload".
func (c *Cluster) AddService(name, label, value string) {
	c.services = append(c.services, &service{name: name, label: label, value: value})
	c.Objects["/api/v1/namespaces/default/services/"+name] = object{"metadata": object{"namespace": "default", "name": name},
		"spec": object{"selector": object{label: value}}}
}

func (s *service) noteAnnouncements(plan string) {
	s.isNamed = regexp.MustCompile(`(down.*Service |-accept-downtime:.* service/)default/` + s.name + `(,|\n)`).MatchString(plan)
}

func (c *Cluster) answers(s *service) bool {
	isSelected := func(pod string) bool {
		return decode.Free{V: c.Objects[DefaultPods+pod]}.Text("metadata", "labels", s.label) == s.value
	}
	return slices.ContainsFunc(c.workloads, func(w *Workload) bool { return slices.ContainsFunc(c.ServingOf(w), isSelected) })
}

func (c *Cluster) sendRequests() {
	for _, s := range c.services {
		answers := c.answers(s)
		if !answers && !s.isDown && !s.isNamed {
			c.breaks("the Service %s is down, and the plan has not named it", s.name)
		}
		s.isDown = !answers
	}
}

// noteStoppedEndpoints follows the stop of a node. The proxies need two seconds to drop a pod that is marked as not Ready.
func (c *Cluster) noteStoppedEndpoints(node string) {
	for _, w := range c.workloads {
		for _, p := range pick.Where(w.podsOn(node), (*pod).works) {
			if p.patchedAt.IsZero() || time.Since(p.patchedAt) < 2*time.Second {
				c.StoppedEndpoints = append(c.StoppedEndpoints, p.name)
			}
		}
	}
}

// excuse follows a change by somebody else. gen is not to blame for the pods and Services that it has taken down.
func (c *Cluster) excuse(w *Workload) {
	c.control(w)
	w.outset.serving = min(w.outset.serving, len(c.ServingOf(w)))
	for _, s := range c.services {
		s.isDown = !c.answers(s)
	}
}

// Resize changes the number of a workload's pods.
func (c *Cluster) Resize(w *Workload, replicas int) {
	w.Replicas = replicas
	w.generation++
	c.excuse(w)
}

// RollOut gives a Deployment or a Rollout a new pod template, unless it is still rolling out the previous one.
func (c *Cluster) RollOut(w *Workload) {
	if !w.hasReplicaSets() || len(w.activePodsOf(w.revision-1)) > 0 {
		return
	}
	w.oldReplicas = w.Replicas
	w.revision++
	w.generation++
	c.control(w)
}

// LosePod deletes the oldest serving pod of a workload.
func (c *Cluster) LosePod(w *Workload) {
	if serving := pick.Where(w.pods, (*pod).works); len(serving) > 0 {
		serving[0].terminate()
		w.outset.hasLostNode = true
		c.excuse(w)
	}
}
