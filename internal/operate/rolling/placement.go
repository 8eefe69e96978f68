package rolling

import (
	"slices"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
	"muster/internal/rendezvous"
)

// IsCordoned reports whether gen has cordoned a Node. Any other cordon is somebody else's, and stays.
func IsCordoned(n *session.Node) bool {
	for _, writer := range n.Object.Metadata.Writers("f:spec", "f:unschedulable") {
		if writer != kubeapi.Manager { // kubectl uncordon leaves the mark, and somebody may cordon later
			return false
		}
	}
	return n.Object.Metadata.Annotations[rendezvous.CordonAnnotation] != ""
}

// takesPods reports whether a machine is Ready, and has no cordon that outlasts the run.
func takesPods(n *session.Node) bool {
	return n.Object.Ready() && (!n.Object.Spec.Unschedulable || IsCordoned(n))
}

// HasOtherSchedulableNode reports whether a machine that is not drained too has no taint that would keep this one's pods off.
func HasOtherSchedulableNode(all session.Nodes, n *session.Node, drained ...*session.Node) bool {
	repels := func(t kubeapi.Taint) bool { return repelsPodsOf(n, t) }
	return slices.ContainsFunc(all, func(other *session.Node) bool {
		return other != n && takesPods(other) && !slices.ContainsFunc(other.Object.Spec.Taints, repels) && !slices.Contains(drained, other)
	})
}

// Alternatives returns the machines that would take this one's pods if all were healthy and uncordoned.
func Alternatives(all session.Nodes, n *session.Node) session.Nodes {
	repels := func(t kubeapi.Taint) bool { return repelsPodsOf(n, t) && !isOfCondition(t) }
	return pick.Where(all, func(other *session.Node) bool {
		return other != n && !slices.ContainsFunc(other.Object.Spec.Taints, repels)
	})
}

func repelsPodsOf(n *session.Node, t kubeapi.Taint) bool {
	return t.Effect != "PreferNoSchedule" && t.Key != "node.kubernetes.io/unschedulable" &&
		!slices.ContainsFunc(n.Object.Spec.Taints, func(own kubeapi.Taint) bool { return own.Key == t.Key && own.Value == t.Value })
}

// isOfCondition reports whether Kubernetes gives a Node the taint only while it is unwell.
func isOfCondition(t kubeapi.Taint) bool {
	return strings.HasPrefix(t.Key, "node.kubernetes.io/") || strings.HasPrefix(t.Key, "node.cloudprovider.kubernetes.io/")
}
