package health

import (
	"encoding/json"
	"slices"
	"strings"
	"time"

	"muster/internal/rendezvous"
)

// leaseSlack is the time that a successor has to take a Lease over, and that the clocks of control planes may differ.
const leaseSlack = 10 * time.Second

// hasExpired also goes by the API server's note of the last write, because the holder's clock may be behind.
func (c *check) hasExpired(l lease) bool {
	renewed := l.Spec.RenewTime
	for _, write := range l.Metadata.ManagedFields {
		if write.Time.After(renewed) {
			renewed = write.Time
		}
	}
	return c.isOlder(renewed, time.Duration(l.Spec.LeaseDurationSeconds)*time.Second+leaseSlack)
}

// leaders are the programs of which one copy works at a time, and what stops without it.
var leaders = []struct{ name, loss string }{
	{"kube-controller-manager", "no pod is made, and no dead node is noticed"},
	{"kube-scheduler", "no new pod gets a node"},
}

func (c *check) checkLeaders() {
	for _, leader := range leaders {
		hasExpired := func(l lease) bool { return l.Metadata.Name == leader.name && c.hasExpired(l) }
		needsNoLease := func(p pod) bool {
			return p.component() == leader.name && len(p.Spec.Containers) > 0 &&
				slices.Contains(p.Spec.Containers[0].Command, "--leader-elect=false")
		}
		if slices.ContainsFunc(c.systemLeases.Items, hasExpired) && !slices.ContainsFunc(c.system, needsNoLease) {
			c.add(Broken, "", leader.name, "no %s holds its Lease, so %s; see kubectl -n kube-system logs -l component=%[1]s",
				leader.name, leader.loss)
		}
	}
}

// badConditions are those of a Ready node, with what they mean and what to do.
var badConditions = []struct{ name, advice string }{
	{"DiskPressure", "it evicts pods and takes no new ones; make room on its disk, which the kubelet heeds after five minutes"},
	{"MemoryPressure", "it evicts pods; move some away, or give it more memory"},
	{"PIDPressure", "it evicts pods; end the pod that starts so many processes"},
	{"NetworkUnavailable", "it takes no new pods; see the log of the CNI plugin's pod there"},
}

func (c *check) checkNodes() {
	silent := map[string]bool{}
	for _, l := range c.nodeLeases.Items {
		silent[l.Metadata.Name] = c.hasExpired(l)
	}
	for _, n := range c.nodes.Items {
		name := n.Metadata.Name
		c.checkChange(n)
		switch {
		case !n.Status.Conditions.have("Ready"):
			c.add(Broken, name, AboutNode, "NotReady; see kubectl describe node %s", name)
		case silent[name]:
			c.add(Broken, name, AboutNode, "its kubelet is silent, although its Node is Ready; switch it on, or see "+
				"journalctl -u kubelet there")
		default:
			c.alive[name] = true
		}
		for _, bad := range badConditions {
			if c.alive[name] && n.Status.Conditions.have(bad.name) {
				c.add(Broken, name, bad.name, "%s, so %s", bad.name, bad.advice)
			}
		}
	}
	c.checkCordons()
}

// checkChange names a machine that gen apply has changed, and that has not passed its check since.
func (c *check) checkChange(n node) {
	name, mark := n.Metadata.Name, n.Metadata.Annotations[rendezvous.BaselineAnnotation]
	var baseline struct{ Broken string }
	_ = json.Unmarshal([]byte(mark), &baseline) // a damaged mark is an unfinished change, and gen apply says what to do
	isAtWork := func(l lease) bool { return l.Metadata.Name == rendezvous.RunLease && !c.hasExpired(l) }
	switch {
	case baseline.Broken != "":
		c.add(Broken, name, AboutChange, "a change has broken it: %s; mend it or publish an update that does, and run "+
			"`gen apply -patch -reboot %s`, or else `gen remove %[2]s`", shortened(baseline.Broken), name)
	case mark != "" && !slices.ContainsFunc(c.systemLeases.Items, isAtWork):
		c.add(Risk, name, AboutChange, "gen apply has begun to change it and not finished; run the same command again")
	}
}

// checkCordons takes a cordon for a person's choice, unless it leaves no node for new pods.
func (c *check) checkCordons() {
	reserves := func(t taint) bool {
		return t.Effect != "PreferNoSchedule" && !strings.HasPrefix(t.Key, "node.kubernetes.io/")
	}
	cordoned := ""
	for _, n := range c.nodes.Items {
		switch {
		case slices.ContainsFunc(n.Spec.Taints, reserves):
		case !n.Spec.Unschedulable, n.Metadata.Annotations[rendezvous.CordonAnnotation] != "": // gen's own has its line
			return
		default:
			cordoned = n.Metadata.Name
		}
	}
	if cordoned != "" {
		c.add(Risk, "", "cordons", "all nodes that take ordinary pods are cordoned; run kubectl uncordon %s", cordoned)
	}
}
