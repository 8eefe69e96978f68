package rolling

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/health"
)

// BaselineMark is on a Node from before its change until it has passed the gate. The next run begins with that
// machine, and holds it to the same baseline. Otherwise each run would break one more.
const BaselineMark = rendezvous.BaselineAnnotation

// baseline is what worked on a machine before its change.
type baseline struct {
	Daemons []string `json:"daemonSets"`
	// Generations has those of the DaemonSets, by their names.
	Generations map[string]int `json:"generations,omitempty"`
	// PodNetwork is true if a pod with an IP address of its own has started. That is tried only if the job may cut pods off.
	PodNetwork bool `json:"podNetwork"`
	// Service is true if that pod has reached the Service kubernetes, and Peer is the node on which it has reached a pod.
	Service bool   `json:"service"`
	Peer    string `json:"peer"`
	// NoDNS is true if that pod has resolved no name, although the pod on the peer has.
	NoDNS bool `json:"noDNS,omitempty"`
	// Problems are the subjects of those that package health has found on it, if HasProblemList or PodNetwork is true.
	Problems       []string `json:"problems,omitempty"`
	HasProblemList bool     `json:"hasProblemList,omitempty"`
	// Mounts are the mount points of system.mounts that were mounted.
	Mounts []string `json:"mounts,omitempty"`
	// Servers are the API's addresses that gen has reached.
	Servers []string `json:"servers"`
	// Broken says what has failed after the change. gen status reads it too.
	Broken string `json:"broken,omitempty"`
}

// IsUnfinished reports whether an earlier run has stopped at a machine.
func IsUnfinished(n *session.Node) bool {
	return n.Object.Metadata.Annotations[BaselineMark] != "" || IsCordoned(n)
}

func baselineOf(n *session.Node) (before baseline, err error) {
	mark := n.Object.Metadata.Annotations[BaselineMark]
	if mark == "" {
		return before, nil
	}
	if err := json.Unmarshal([]byte(mark), &before); err != nil {
		return before,
			fmt.Errorf("%s has an unfinished change, and the annotation with its earlier health cannot be parsed (%w): if the node "+
				"works, run kubectl annotate node %[1]s %[3]s-", n.Name, err, BaselineMark)
	}
	return before, nil
}

func (v *NodeUpdate) takeBaseline(ctx context.Context, batch session.Nodes, mayCutPods bool) error {
	if err := v.Await(ctx, v.Timeout, func() error { return v.noteDaemons(ctx) }); err != nil {
		return err
	}
	if mayCutPods && !v.knowsProblems() {
		if err := v.Await(ctx, v.Timeout, func() error { return v.noteProblems(ctx) }); err != nil {
			return err
		}
	}
	if v.node.IsControlPlane {
		v.before.Servers = v.API.Reachable(ctx)
	}
	if mayCutPods || v.before.PodNetwork {
		v.peers = v.peersOutside(batch)
		if err := v.notePodNetwork(ctx); err != nil {
			return err
		}
	}
	return v.saveBaseline(ctx)
}

func (v *NodeUpdate) noteDaemons(ctx context.Context) error {
	ready, sets, err := daemonsOn(ctx, v.Session, v.node)
	if err != nil {
		return err
	}
	v.before.Daemons = append(pick.Without(v.before.Daemons, ready), ready...)
	for _, set := range sets {
		if !slices.Contains(ready, daemonName(set)) {
			continue
		}
		if v.before.Generations == nil {
			v.before.Generations = map[string]int{}
		}
		v.before.Generations[daemonName(set)] = set.Metadata.Generation
	}
	return nil
}

func (v *NodeUpdate) knowsProblems() bool { return v.before.HasProblemList || v.before.PodNetwork }

func (v *NodeUpdate) noteProblems(ctx context.Context) error {
	problems, err := v.Problems(ctx)
	if err != nil {
		return err
	}
	for _, f := range problems[v.node.Name] {
		v.before.Problems = append(v.before.Problems, f.About)
	}
	v.before.HasProblemList = true
	return nil
}

func (v *NodeUpdate) saveBaseline(ctx context.Context) error {
	text, err := json.Marshal(v.before)
	if err != nil {
		return err
	}
	return v.markNode(ctx, string(text))
}

// markNode removes the mark if the value is nil.
func (v *NodeUpdate) markNode(ctx context.Context, value any) error {
	return v.API.Patch(ctx, v.node.Path(), object{"metadata": object{"annotations": object{BaselineMark: value}}})
}

// needsDaemon reports whether a DaemonSet had a Ready pod on the machine. A rollout that somebody has started since
// explains the loss of that pod, unless the machine had lost it before.
func (v *NodeUpdate) needsDaemon(set kubeapi.DaemonSet) bool {
	generation, isKnown := v.before.Generations[daemonName(set)]
	isEdited := isKnown && generation != set.Metadata.Generation && v.before.Broken == ""
	return slices.Contains(v.before.Daemons, daemonName(set)) && !isEdited
}

func (v *NodeUpdate) hasItsDaemons(ctx context.Context) error {
	ready, sets, err := daemonsOn(ctx, v.Session, v.node)
	if err != nil {
		return err
	}
	missing := pick.Where(pick.Without(v.before.Daemons, ready), func(name string) bool {
		if i := slices.IndexFunc(sets, func(set kubeapi.DaemonSet) bool { return daemonName(set) == name }); i >= 0 {
			return v.needsDaemon(sets[i])
		}
		_, wasListed := v.before.Generations[name]
		return !wasListed // otherwise somebody has deleted it
	})
	if len(missing) > 0 {
		return v.lost("the pod of " + strings.Join(missing, ", ") + " is not Ready again")
	}
	return nil
}

func (v *NodeUpdate) hasNoNewProblem(ctx context.Context) error {
	if !v.knowsProblems() {
		return nil
	}
	problems, unknown := v.Problems(ctx)
	return cmp.Or(v.newProblemIn(problems[v.node.Name]), unknown)
}

func (v *NodeUpdate) newProblemIn(problems []health.Finding) error {
	for _, f := range problems {
		if v.knowsProblems() && !slices.Contains(v.before.Problems, f.About) {
			return v.lost(f.Text)
		}
	}
	return nil
}

// lost says that a part of the baseline no longer works.
func (v *NodeUpdate) lost(what string) error {
	return fmt.Errorf("%s\n  to accept the node as it is, run:\n    kubectl annotate node %s %s-", what, v.node.Name, BaselineMark)
}

func (v *NodeUpdate) hasItsBaseline(ctx context.Context) error {
	if err := v.hasItsMounts(ctx); err != nil {
		return err
	}
	if err := v.unlessPodsWait(ctx, v.hasItsDaemons(ctx)); err != nil {
		return err
	}
	return v.hasItsPodNetwork(ctx)
}

// Check lets a machine keep its change if all of its baseline still works.
func (v *NodeUpdate) Check(ctx context.Context) error {
	if err := v.CheckReach(ctx); err != nil {
		return err
	}
	return v.hasItsBaseline(ctx)
}

// CheckReach is the part of Check that a broken machine has to pass too.
func (v *NodeUpdate) CheckReach(ctx context.Context) error {
	if len(v.before.Servers) > 0 { // another API server would still reach its kubelet
		if lost := pick.Without(v.before.Servers, v.API.Reachable(ctx)); len(lost) > 0 {
			return fmt.Errorf("this computer no longer reaches %s", strings.Join(lost, ", "))
		}
	}
	return nil
}
