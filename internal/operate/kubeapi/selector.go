package kubeapi

import (
	"slices"
	"strconv"
)

// NodeSelector says where a pod or a volume can be. Without terms it allows every Node.
type NodeSelector struct{ NodeSelectorTerms []term }

type term struct{ MatchExpressions, MatchFields []requirement }

type requirement struct {
	Key, Operator string
	Values        []string
}

// Allows reports whether a Node meets one of the terms.
func (s NodeSelector) Allows(n Node) bool {
	return len(s.NodeSelectorTerms) == 0 || slices.ContainsFunc(s.NodeSelectorTerms, func(t term) bool {
		return meets(n.Metadata.Labels, t.MatchExpressions) && meets(map[string]string{"metadata.name": n.Metadata.Name}, t.MatchFields)
	})
}

// Names reports whether a term has a value, such as the name of a Node.
func (s NodeSelector) Names(value string) bool {
	has := func(r requirement) bool { return r.Operator == "In" && slices.Contains(r.Values, value) }
	return slices.ContainsFunc(s.NodeSelectorTerms, func(t term) bool {
		return slices.ContainsFunc(t.MatchExpressions, has) || slices.ContainsFunc(t.MatchFields, has)
	})
}

func meets(labels map[string]string, all []requirement) bool {
	return !slices.ContainsFunc(all, func(r requirement) bool { return !r.isMetBy(labels) })
}

func (r requirement) isMetBy(labels map[string]string) bool {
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
	bound, _ := strconv.Atoi(r.Values[0]) // the scheduler takes no other text either
	return (r.Operator == "Gt" && has > bound) || (r.Operator == "Lt" && has < bound)
}

// Allows reports whether the pod's nodeSelector and node affinity let it run on a Node.
func (p Pod) Allows(n Node) bool {
	for key, value := range p.Spec.NodeSelector {
		if has, exists := n.Metadata.Labels[key]; !exists || has != value {
			return false
		}
	}
	return p.Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.Allows(n)
}
