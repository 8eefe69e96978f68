package health

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"muster/internal/base/code"
)

// These grace periods limit how long a pod may take to get its sandbox, to become Ready once it runs, and to pull its
// images.
const (
	sandboxGracePeriod   = 30 * time.Second
	podReadyGracePeriod  = time.Minute
	imagePullGracePeriod = 5 * time.Minute
)

func (p pod) ownerName(kind string) string {
	for _, o := range p.Metadata.OwnerReferences {
		if o.Kind == kind {
			return o.Name
		}
	}
	return ""
}

// componentName returns a name that stays the same when the pod is replaced, such as the name of its DaemonSet or
// Deployment.
func (p pod) componentName() string {
	if p.ownerName("Node") != "" || p.Metadata.Labels["tier"] == "control-plane" {
		return strings.TrimSuffix(p.Metadata.Name, "-"+p.Spec.NodeName)
	}
	deployment := strings.TrimSuffix(p.ownerName("ReplicaSet"), "-"+p.Metadata.Labels["pod-template-hash"])
	return cmp.Or(p.ownerName("DaemonSet"), deployment, p.Metadata.Name)
}

func (p pod) isTerminated() bool {
	return p.Status.Phase == "Succeeded" || p.Status.Phase == "Failed" || !p.Metadata.DeletionTimestamp.IsZero()
}

// isSystemPod distinguishes cluster components from other pods that users or gen run in the system namespaces.
func (p pod) isSystemPod() bool {
	lasts := p.ownerName("ReplicaSet") != "" || p.ownerName("Node") != "" || p.Metadata.Labels["tier"] == "control-plane"
	isCritical := strings.HasPrefix(p.Spec.PriorityClassName, "system-") || p.Metadata.Namespace == calicoOperatorNamespace
	return p.ownerName("DaemonSet") != "" || (lasts && isCritical)
}

func (p pod) containerStatuses() []containerStatus {
	return slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses)
}

func (p pod) startTime() time.Time { return cmp.Or(p.Status.StartTime, p.Metadata.CreationTimestamp) }

func (p pod) kubectlHint(verb string) string {
	return fmt.Sprintf("see kubectl -n %s %s %s", p.Metadata.Namespace, verb, p.Metadata.Name)
}

// waitingReason returns why one of the pod's containers cannot start, such as ImagePullBackOff, or "".
func (p pod) waitingReason() string {
	for _, s := range p.containerStatuses() {
		if reason := s.State.Waiting.Reason; reason != "" && reason != "ContainerCreating" && reason != "PodInitializing" {
			return reason
		}
	}
	return ""
}

// isCrashing reports whether a container is in a crash loop. It also detects a container that is running between two
// crashes, which is Ready if it has no probe.
func (c *clusterChecker) isCrashing(s containerStatus) bool {
	last := s.LastState.Terminated
	lasted := last.FinishedAt.Sub(last.StartedAt)
	again := s.RestartCount > 1 && last.ExitCode != 0 && lasted < podReadyGracePeriod &&
		!c.isOlderThan(s.State.Running.StartedAt, lasted+5*time.Second)
	return again || s.State.Terminated.ExitCode != 0 || s.State.Waiting.Reason == "CrashLoopBackOff"
}

func (c *clusterChecker) isStarting(p pod) bool {
	if p.Status.Phase == "Pending" {
		return !c.isOlderThan(p.startTime(), imagePullGracePeriod)
	}
	return slices.ContainsFunc(p.containerStatuses(), func(s containerStatus) bool {
		return s.RestartCount == 0 && !c.isOlderThan(s.State.Running.StartedAt, podReadyGracePeriod)
	})
}

func (c *clusterChecker) checkSystemPods() {
	for _, p := range c.systemPods {
		name := p.componentName()
		add := func(cause code.Code, level Severity, text string) {
			c.addFinding(Finding{Code: cause, Level: level, Machine: p.Spec.NodeName, About: name, Text: name + " " + text,
				Movable: p.ownerName("ReplicaSet") != ""})
		}
		switch {
		case !c.alive[p.Spec.NodeName], p.isTerminated(), !p.isSystemPod():
		case slices.ContainsFunc(p.containerStatuses(), c.isCrashing):
			add(code.SystemPodUnhealthy, SeverityBroken, "crashes; "+p.kubectlHint("logs --all-containers"))
		case p.Status.Conditions.isTrue("Ready"):
		case p.waitingReason() != "":
			add(code.SystemPodUnhealthy, SeverityBroken, "cannot start: "+p.waitingReason()+"; "+p.kubectlHint("describe pod"))
		case c.isStarting(p):
			add(code.SystemPodStarting, SeverityStarting, "is still starting")
		default:
			add(code.SystemPodUnhealthy, SeverityBroken, "is not Ready; "+p.kubectlHint("describe pod"))
		}
	}
}

func (c *clusterChecker) checkMissingPods() {
	runs := map[string][]string{}
	for _, p := range c.systemPods {
		runs[p.Spec.NodeName] = append(runs[p.Spec.NodeName], p.componentName())
	}
	for _, n := range c.nodes.Items {
		name := n.Metadata.Name
		if !c.alive[name] || !c.isOlderThan(n.readySince(), podReadyGracePeriod) {
			continue
		}
		for _, daemon := range c.options.Daemons {
			if !slices.Contains(runs[name], daemon) {
				c.add(code.SystemPodUnhealthy, SeverityBroken, name, daemon,
					"it has no pod of %s; see whether kubectl get daemonsets -A has that for this node", daemon)
			}
		}
		for _, leader := range leaderElectedComponents {
			if slices.Contains(runs[name], AboutLocalAPIServer) && !slices.Contains(runs[name], leader.name) {
				c.add(code.SystemPodUnhealthy, SeverityBroken, name, leader.name,
					"it has no pod of %s; see /etc/kubernetes/manifests and journalctl -u kubelet there",
					leader.name)
			}
		}
	}
}

const aboutPodNetwork = "pod network"

// checkPodIPs reports pods whose IP address is outside their Node's podCIDR, which can change in a restore. It skips
// IP addresses outside the cluster's pod subnet, because host-network pods have these.
func (c *clusterChecker) checkPodIPs() {
	subnets := map[string]netip.Prefix{}
	for _, n := range c.nodes.Items {
		subnets[n.Metadata.Name] = n.Spec.PodCIDR
	}
	cell := func(cells []any, column string) string {
		i := slices.Index(c.runningPods.ColumnDefinitions, struct{ Name string }{column})
		if i < 0 || i >= len(cells) {
			return ""
		}
		return fmt.Sprint(cells[i])
	}
	for _, row := range c.runningPods.Rows {
		node := cell(row.Cells, "Node")
		address, _ := netip.ParseAddr(cell(row.Cells, "IP")) // "<none>" gives the zero Addr, which no subnet contains
		if subnet := subnets[node]; c.alive[node] && subnet.IsValid() && c.options.PodSubnet.Contains(address) &&
			!subnet.Contains(address) {
			c.add(code.PodNetworkBroken, SeverityBroken, node, aboutPodNetwork,
				"the pod %s has %s, outside the node's subnet %s, so other nodes do not reach it; "+
					"reboot the machine", cell(row.Cells, "Name"), address, subnet)
		}
	}
}

// checkIgnoredPods reports kubelets that do not start their scheduled pods. This detects a kubelet that renews its
// Lease at each start and then crashes.
func (c *clusterChecker) checkIgnoredPods() {
	for _, p := range c.pendingPods.Items {
		bound := cmp.Or(p.Status.Conditions.find("PodScheduled").LastTransitionTime, p.Metadata.CreationTimestamp)
		if c.alive[p.Spec.NodeName] && !p.isTerminated() && p.ownerName("Node") == "" && p.Status.StartTime.IsZero() &&
			c.isOlderThan(bound, podReadyGracePeriod) {
			c.add(code.KubeletIgnoresPod, SeverityBroken, p.Spec.NodeName, "kubelet",
				"its kubelet does not start the pod %s/%s; see journalctl -u kubelet there",
				p.Metadata.Namespace, p.Metadata.Name)
		}
	}
}

// checkImagePulls reports failed image pulls as notes, not as problems, because a mistyped image name cannot be
// distinguished from a registry outage.
func (c *clusterChecker) checkImagePulls() {
	for _, p := range c.pendingPods.Items {
		if c.alive[p.Spec.NodeName] && !p.isTerminated() && strings.Contains(p.waitingReason(), "ImagePull") {
			c.add(code.ImagePullFailed, SeverityNote, p.Spec.NodeName, "images", "a pod cannot pull its image; %s",
				p.kubectlHint("describe pod"))
		}
	}
}

// checkSandboxes reports pods whose sandbox cannot be created. It reads events, because only events distinguish these
// pods from pods that wait for a volume or an image.
func (c *clusterChecker) checkSandboxes(ctx context.Context) error {
	waiting := slices.DeleteFunc(slices.Clone(c.pendingPods.Items), func(p pod) bool {
		networkStarts := func(f Finding) bool {
			return f.Level == SeverityStarting && f.Machine == p.Spec.NodeName && slices.Contains(c.options.Daemons, f.About)
		}
		return !c.alive[p.Spec.NodeName] || p.isTerminated() || p.Status.PodIP != "" || !c.isOlderThan(p.startTime(), sandboxGracePeriod) ||
			slices.ContainsFunc(c.findings, networkStarts)
	})
	if len(waiting) == 0 {
		return nil
	}
	failed, err := c.eventMessages(ctx, "FailedCreatePodSandBox")
	if err != nil || len(failed) == 0 {
		return err
	}
	pulling, err := c.eventMessages(ctx, "Pulling") // A pod that is pulling images got its sandbox on a retry.
	if err != nil {
		return err
	}
	for _, p := range waiting {
		switch why := failed[p.Metadata.UID]; {
		case why == "" || pulling[p.Metadata.UID] != "":
		case nodeWideErrorPattern.MatchString(why) && !p.requestsCustomNetwork():
			c.add(code.PodNetworkBroken, SeverityBroken, p.Spec.NodeName, aboutPodNetwork,
				"the node cannot start a pod: %s; %s, and reboot the machine if its subnet "+
					"has changed", truncateMessage(why), p.kubectlHint("describe pod"))
		default:
			c.add(code.PodSandboxFailed, SeverityNote, p.Spec.NodeName, "sandbox", "a pod cannot start: %s; %s", truncateMessage(why),
				p.kubectlHint("describe pod"))
		}
	}
	return nil
}

// nodeWideErrorPattern matches the sandbox errors of containerd, CRI-O and cri-dockerd that would affect every pod on
// the node. Other errors may be specific to one pod, such as an unknown RuntimeClass or a tiny memory limit.
var nodeWideErrorPattern = regexp.MustCompile(
	`network for (sandbox|pod)|pod network|sandbox image|pulling image|no space left|read-only file system`)

// requestsCustomNetwork reports whether a pod asks Multus, Calico or Cilium for a specific network or IP address,
// which may not exist.
func (p pod) requestsCustomNetwork() bool {
	for key := range p.Metadata.Annotations {
		if customNetworkPattern.MatchString(key) {
			return true
		}
	}
	return false
}

var customNetworkPattern = regexp.MustCompile(
	`^(k8s\.v1\.cni\.cncf\.io/networks$|v1\.multus-cni\.io/|cni\.projectcalico\.org/ip|ipam\.cilium\.io/)`)

// eventMessages returns the last message of the events with the given reason, by the UID of the involved object.
func (c *clusterChecker) eventMessages(ctx context.Context, reason string) (map[string]string, error) {
	var events objectList[struct {
		InvolvedObject struct{ UID string }
		Message        string
	}]
	err := c.api.get(ctx, "/api/v1/events?fieldSelector=reason%3D"+reason, plainJSON, &events)
	messages := map[string]string{}
	for _, e := range events.Items {
		messages[e.InvolvedObject.UID] = e.Message
	}
	return messages, err
}
