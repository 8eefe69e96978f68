package health

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"muster/internal/base/code"
	"muster/internal/rendezvous"
)

// leaseGracePeriod is added to a Lease's duration. It allows for a new leader to take over, and for clock skew between
// control planes.
const leaseGracePeriod = 10 * time.Second

// hasExpired reports whether a Lease was not renewed in time. It also considers the API server's timestamps in
// managedFields, because the holder's clock may be behind.
func (c *clusterChecker) hasExpired(l lease) bool {
	renewed := l.Spec.RenewTime
	for _, write := range l.Metadata.ManagedFields {
		if write.Time.After(renewed) {
			renewed = write.Time
		}
	}
	return c.isOlderThan(renewed, time.Duration(l.Spec.LeaseDurationSeconds)*time.Second+leaseGracePeriod)
}

// leaderElectedComponents lists the components that use leader election, each with the effect of having no leader.
var leaderElectedComponents = []struct{ name, loss string }{
	{"kube-controller-manager", "no pods are created, and failed nodes go unnoticed"},
	{"kube-scheduler", "no pods are scheduled"},
}

func (c *clusterChecker) checkLeaderLeases() {
	for _, leader := range leaderElectedComponents {
		hasExpired := func(l lease) bool { return l.Metadata.Name == leader.name && c.hasExpired(l) }
		needsNoLease := func(p pod) bool {
			return p.componentName() == leader.name && len(p.Spec.Containers) > 0 &&
				slices.Contains(p.Spec.Containers[0].Command, "--leader-elect=false")
		}
		if slices.ContainsFunc(c.systemLeases.Items, hasExpired) && !slices.ContainsFunc(c.systemPods, needsNoLease) {
			c.add(code.LeaderMissing, SeverityBroken, "", leader.name,
				"no %s holds its Lease, so %s; see kubectl -n kube-system logs -l component=%[1]s",
				leader.name, leader.loss)
		}
	}
}

// unhealthyNodeConditions lists the conditions that indicate a problem on a Ready node, each with its effect and fix.
var unhealthyNodeConditions = []struct{ name, advice string }{
	{"DiskPressure", "it evicts pods and takes no new ones; free some disk space, and wait five minutes"},
	{"MemoryPressure", "it evicts pods; move some away, or give it more memory"},
	{"PIDPressure", "it evicts pods; delete the pod that starts too many processes"},
	{"NetworkUnavailable", "it takes no new pods; see the log of the CNI plugin's pod there"},
}

func (c *clusterChecker) checkNodes() {
	silent := map[string]bool{}
	for _, l := range c.nodeLeases.Items {
		silent[l.Metadata.Name] = c.hasExpired(l)
	}
	for _, n := range c.nodes.Items {
		name := n.Metadata.Name
		switch {
		case c.isJoining(n):
			c.add(code.NodeStarting, SeverityStarting, name, AboutNode, "the node has just joined, and is not Ready yet")
		case !n.Status.Conditions.isTrue("Ready"):
			c.reportNotReady(n, silent[name])
		case silent[name]:
			c.add(code.NodeNotReady, SeverityBroken, name, AboutNode,
				"its kubelet is silent, although its Node is Ready; switch it on, or see "+
					"journalctl -u kubelet there")
		default:
			c.alive[name] = true
			c.checkTaints(n)
		}
		c.checkUnfinishedChange(n)
		for _, bad := range unhealthyNodeConditions {
			if c.alive[name] && n.Status.Conditions.isTrue(bad.name) {
				c.add(code.NodePressure, SeverityBroken, name, bad.name, "%s, so %s", bad.name, bad.advice)
			}
		}
	}
	c.checkCordons()
}

// reportNotReady reports why a Node is NotReady. If its Lease has expired, its conditions are outdated.
func (c *clusterChecker) reportNotReady(n node, hasLeaseExpired bool) {
	name, found := n.Metadata.Name, n.Status.Conditions.find("Ready")
	ready := ReadyCondition{Status: found.Status, Message: found.Message}
	if hasLeaseExpired {
		ready.Status = "Unknown"
	}
	logsCommand := ""
	if c.options.LogQuery {
		logsCommand = fmt.Sprintf("`gen logs %s`", name)
	}
	text := "NotReady: " + ready.Cause() + "; " + ready.Advice(name, logsCommand)
	for _, bad := range unhealthyNodeConditions {
		if ready.Fault() != FaultSilent && n.Status.Conditions.isTrue(bad.name) {
			text += "; also " + bad.name + ", so " + bad.advice
		}
	}
	c.addFinding(Finding{Code: code.NodeNotReady, Level: SeverityBroken, Machine: name, About: AboutNode, Text: text, Fault: ready.Fault()})
}

// nodeStartupGracePeriod is how long a new node may take to become Ready. The same period applies again to removing
// its startup taints.
const nodeStartupGracePeriod = 5 * time.Minute

// isJoining reports whether a Node was created recently and has never been Ready.
func (c *clusterChecker) isJoining(n node) bool {
	ready, created := n.Status.Conditions.find("Ready"), n.Metadata.CreationTimestamp
	return ready.Status == "False" && !c.isOlderThan(created, nodeStartupGracePeriod) &&
		ready.LastTransitionTime.Sub(created) < leaseGracePeriod
}

// checkTaints reports taints that should have been removed from a Ready node.
func (c *clusterChecker) checkTaints(n node) {
	name := n.Metadata.Name
	advice := map[string]string{
		"node.cloudprovider.kubernetes.io/uninitialized": "install the cloud controller manager, or check its log",
		"node.cilium.io/agent-not-ready":                 "check the logs of cilium-operator and of the node's Cilium pod",
		"node.kubernetes.io/out-of-service":              "run kubectl taint node " + name + " node.kubernetes.io/out-of-service-",
	}
	for _, t := range n.Spec.Taints {
		if advice[t.Key] != "" && c.isOlderThan(n.readySince(), nodeStartupGracePeriod) {
			c.add(code.NodeTainted, SeverityRisk, name, t.Key, "the node is Ready, but the taint %s keeps pods off it; %s", t.Key,
				advice[t.Key])
		}
	}
}

// checkUnfinishedChange reports a machine that gen apply has changed, and that has not passed a health check since.
func (c *clusterChecker) checkUnfinishedChange(n node) {
	name, mark := n.Metadata.Name, n.Metadata.Annotations[rendezvous.BaselineAnnotation]
	var baseline struct{ Broken string }
	// A malformed annotation counts as an unfinished change, and gen apply prints the fix.
	_ = json.Unmarshal([]byte(mark), &baseline)
	isAtWork := func(l lease) bool { return l.Metadata.Name == rendezvous.OperationLeaseName && !c.hasExpired(l) }
	switch {
	case baseline.Broken != "" && !c.alive[name]:
		c.add(code.ChangeBrokeNode, SeverityBroken, name, AboutChange,
			"it is unhealthy since gen apply changed it: %s; fix it through SSH or its console, then run "+
				"`gen apply`", truncateMessage(baseline.Broken))
	case baseline.Broken != "":
		c.add(code.ChangeBrokeNode, SeverityBroken, name, AboutChange,
			"it is unhealthy since gen apply changed it: %s; fix it or publish a fixed package, then run "+
				"`gen apply -patch -reboot %s`", truncateMessage(baseline.Broken), name)
	case slices.ContainsFunc(c.systemLeases.Items, isAtWork):
	case mark != "" && n.Metadata.Annotations[rendezvous.MaintenanceAnnotation] != "":
		c.add(code.ChangeUnfinished, SeverityRisk, name, AboutChange,
			"it has had no health check since its maintenance; run `gen uncordon %s`", name)
	case mark != "":
		c.add(code.ChangeUnfinished, SeverityRisk, name, AboutChange, "gen apply did not finish changing it; run the same command again")
	case n.Metadata.Annotations[rendezvous.EvictedAnnotation] != "":
		c.add(code.ChangeUnfinished, SeverityRisk, name, AboutChange,
			"a run has stopped before its workloads and machines had recovered; run the same command again")
	}
}

// checkCordons reports a problem only if all nodes that accept ordinary pods are cordoned. Other cordons are assumed
// to be intentional.
func (c *clusterChecker) checkCordons() {
	reserves := func(t taint) bool {
		return t.Effect != "PreferNoSchedule" && !strings.HasPrefix(t.Key, "node.kubernetes.io/")
	}
	cordoned := ""
	for _, n := range c.nodes.Items {
		switch {
		case slices.ContainsFunc(n.Spec.Taints, reserves):
		case !n.Spec.Unschedulable, n.Metadata.Annotations[rendezvous.CordonAnnotation] != "": // gen's cordon is reported elsewhere
			return
		default:
			cordoned = n.Metadata.Name
		}
	}
	if cordoned != "" {
		c.add(code.AllNodesCordoned, SeverityRisk, "", "cordons", "all nodes that take ordinary pods are cordoned; run kubectl uncordon %s",
			cordoned)
	}
}
