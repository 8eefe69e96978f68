package coredns

import (
	"fmt"
	"slices"
	"strings"
)

type condition struct{ Type, Status string }

type conditions []condition

func (c conditions) isReady() bool { return slices.Contains(c, condition{"Ready", "True"}) }

type taint struct{ Key, Value, Effect string }

type toleration struct{ Key, Operator, Value, Effect string }

func (t taint) isToleratedBy(o toleration) bool {
	return (o.Key == "" || o.Key == t.Key) && (o.Effect == "" || o.Effect == t.Effect) && (o.Operator == "Exists" || o.Value == t.Value)
}

type node struct {
	Metadata struct{ Name string }
	Spec     struct {
		Unschedulable bool
		Taints        []taint
	}
	Status struct{ Conditions conditions }
}

// canSchedule reports whether the node would accept the pod. A PreferNoSchedule taint also rules the node out, because
// the scheduler weighs such a taint higher than pod anti-affinity.
func (n node) canSchedule(pod Pod) bool {
	repels := func(t taint) bool { return !slices.ContainsFunc(pod.Spec.Tolerations, t.isToleratedBy) }
	return n.Status.Conditions.isReady() && !n.Spec.Unschedulable && !slices.ContainsFunc(n.Spec.Taints, repels)
}

// Pod holds the fields of a CoreDNS pod that this package needs.
type Pod struct {
	Metadata struct {
		Name, UID, DeletionTimestamp string
		OwnerReferences              []struct{ Kind, Name string }
	}
	Spec struct {
		NodeName     string
		NodeSelector map[string]string
		Tolerations  []toleration
		Affinity     struct {
			NodeAffinity struct {
				RequiredDuringSchedulingIgnoredDuringExecution struct{ NodeSelectorTerms []nodeSelectorTerm }
			}
		}
	}
	Status struct {
		Phase      string
		Conditions conditions
	}
}

func (p Pod) replicaSetName() string {
	for _, owner := range p.Metadata.OwnerReferences {
		if owner.Kind == "ReplicaSet" {
			return owner.Name
		}
	}
	return ""
}

type nodeSelectorTerm struct{ MatchExpressions, MatchFields []nodeSelectorRequirement }

type nodeSelectorRequirement struct {
	Key, Operator string
	Values        []string
}

// nodeSelectors converts the pod's node selector and affinity to label selectors, for the API server to evaluate. An
// eligible Node matches at least one selector.
func (p Pod) nodeSelectors() (selectors []string) {
	terms := p.Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms
	if len(terms) == 0 {
		terms = []nodeSelectorTerm{{}}
	}
	for _, t := range terms {
		if len(t.MatchFields) > 0 { // the user has pinned the pod to a node by name
			continue
		}
		var parts []string
		for key, value := range p.Spec.NodeSelector {
			parts = append(parts, key+"="+value)
		}
		for _, r := range t.MatchExpressions {
			parts = append(parts, r.selector())
		}
		selectors = append(selectors, strings.Join(parts, ","))
	}
	return selectors
}

func (r nodeSelectorRequirement) selector() string {
	values := strings.Join(r.Values, ",")
	switch r.Operator {
	case "Exists":
		return r.Key
	case "DoesNotExist":
		return "!" + r.Key
	case "Gt":
		return r.Key + ">" + values
	case "Lt":
		return r.Key + "<" + values
	}
	return fmt.Sprintf("%s %s (%s)", r.Key, strings.ToLower(r.Operator), values)
}
