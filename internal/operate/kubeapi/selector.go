package kubeapi

import (
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// NodeSelector selects the Nodes that a pod or a volume can use. A selector without terms allows every Node.
type NodeSelector struct{ NodeSelectorTerms []nodeSelectorTerm }

type nodeSelectorTerm struct{ MatchExpressions, MatchFields []selectorRequirement }

type selectorRequirement struct {
	Key, Operator string
	Values        []string
}

// Allows reports whether a Node matches at least one term.
func (s NodeSelector) Allows(n Node) bool {
	return len(s.NodeSelectorTerms) == 0 || slices.ContainsFunc(s.NodeSelectorTerms, func(t nodeSelectorTerm) bool {
		return meetsRequirements(n.Metadata.Labels, t.MatchExpressions) &&
			meetsRequirements(map[string]string{"metadata.name": n.Metadata.Name}, t.MatchFields)
	})
}

// ListsValue reports whether any In requirement lists the value, such as the name of a Node.
func (s NodeSelector) ListsValue(value string) bool {
	has := func(r selectorRequirement) bool { return r.Operator == "In" && slices.Contains(r.Values, value) }
	return slices.ContainsFunc(s.NodeSelectorTerms, func(t nodeSelectorTerm) bool {
		return slices.ContainsFunc(t.MatchExpressions, has) || slices.ContainsFunc(t.MatchFields, has)
	})
}

func meetsRequirements(labels map[string]string, all []selectorRequirement) bool {
	return !slices.ContainsFunc(all, func(r selectorRequirement) bool { return !r.isMetBy(labels) })
}

func (r selectorRequirement) isMetBy(labels map[string]string) bool {
	value, exists := labels[r.Key]
	switch r.Operator {
	case "In":
		return exists && slices.Contains(r.Values, value)
	case "NotIn":
		return !exists || !slices.Contains(r.Values, value)
	case "Exists":
		return exists
	case "DoesNotExist":
		return !exists
	}
	has, err := strconv.Atoi(value)
	if err != nil || len(r.Values) != 1 {
		return false
	}
	bound, _ := strconv.Atoi(r.Values[0]) // the scheduler accepts only integers too
	return (r.Operator == "Gt" && has > bound) || (r.Operator == "Lt" && has < bound)
}

type toleration struct{ Key, Operator, Value, Effect string }

// isToleratedBy reports whether a toleration matches the taint. Source: ToleratesTaint in core/v1 of k8s.io/api.
func (t Taint) isToleratedBy(o toleration) bool {
	if (o.Effect != "" && o.Effect != t.Effect) || (o.Key != "" && o.Key != t.Key) {
		return false
	}
	if o.Operator == "" || o.Operator == "Equal" {
		return o.Value == t.Value
	}
	return selectorRequirement{t.Key, o.Operator, []string{o.Value}}.isMetBy(map[string]string{t.Key: t.Value})
}

// IsTemporary reports whether a Node has the taint only while it is cordoned, unhealthy, or being removed by an
// autoscaler.
func (t Taint) IsTemporary() bool {
	return strings.HasPrefix(t.Key, "node.kubernetes.io/") || strings.HasPrefix(t.Key, "node.cloudprovider.kubernetes.io/") ||
		strings.HasSuffix(t.Key, "/agent-not-ready") || t.isScaleInTaint()
}

// isScaleInTaint reports whether the taint is a removal mark of the Cluster Autoscaler, Karpenter or the AWS Node
// Termination Handler.
func (t Taint) isScaleInTaint() bool {
	return t.Key == "ToBeDeletedByClusterAutoscaler" || t.Key == "karpenter.sh/disrupted" ||
		strings.HasPrefix(t.Key, "aws-node-termination-handler/")
}

// IsMarkedForScaleIn reports whether an autoscaler has marked the Node for deletion.
func (n Node) IsMarkedForScaleIn() bool {
	return slices.ContainsFunc(n.Spec.Taints, Taint.isScaleInTaint)
}

// RepelsPods reports whether the taint keeps pods off a Node that is healthy and uncordoned.
func (t Taint) RepelsPods() bool { return t.Effect != "PreferNoSchedule" && !t.IsTemporary() }

// CanRunOn reports whether the pod's tolerations, nodeSelector and node affinity allow a Node. Temporary taints are
// ignored, as if the Node were healthy and uncordoned.
func (p Pod) CanRunOn(n Node) bool {
	for _, t := range n.Spec.Taints {
		if t.RepelsPods() && !slices.ContainsFunc(p.Spec.Tolerations, t.isToleratedBy) {
			return false
		}
	}
	for key, value := range p.Spec.NodeSelector {
		if has, exists := n.Metadata.Labels[key]; !exists || has != value {
			return false
		}
	}
	return p.Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.Allows(n)
}

// LabelSelector selects objects by their labels.
type LabelSelector struct {
	MatchLabels      map[string]string
	MatchExpressions []selectorRequirement
}

// Matches reports whether the selector selects an object with these labels.
func (s LabelSelector) Matches(labels map[string]string) bool {
	for key, value := range s.MatchLabels {
		if has, exists := labels[key]; !exists || has != value {
			return false
		}
	}
	return meetsRequirements(labels, s.MatchExpressions)
}

// Query returns the selector as a labelSelector query value. It omits MatchExpressions, so the query may match more
// objects than the selector.
func (s LabelSelector) Query() string {
	var terms []string
	for key, value := range s.MatchLabels {
		terms = append(terms, key+"="+value)
	}
	slices.Sort(terms)
	return url.QueryEscape(strings.Join(terms, ","))
}
