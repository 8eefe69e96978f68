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

// canSchedule also counts a taint with PreferNoSchedule, which the scheduler weighs higher than the wish for different nodes.
func (n node) canSchedule(pod Pod) bool {
	repels := func(t taint) bool { return !slices.ContainsFunc(pod.Spec.Tolerations, t.isToleratedBy) }
	return n.Status.Conditions.isReady() && !n.Spec.Unschedulable && !slices.ContainsFunc(n.Spec.Taints, repels)
}

// Pod is a pod of CoreDNS.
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

func (p Pod) replicaSet() string {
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

// nodeSelectors returns label selectors, of which a Node has to meet one. The API server evaluates them.
func (p Pod) nodeSelectors() (selectors []string) {
	terms := p.Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms
	if len(terms) == 0 {
		terms = []nodeSelectorTerm{{}}
	}
	for _, t := range terms {
		if len(t.MatchFields) > 0 { // the user has chosen the node by its name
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
