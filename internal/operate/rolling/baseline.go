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

// BaselineAnnotation is on a Node from before its change until it has passed the gate. The next run begins with that
// machine, and holds it to the same baseline. Otherwise each run would break one more.
const BaselineAnnotation = rendezvous.BaselineAnnotation

// nodeBaseline is what worked on a machine before its change.
type nodeBaseline struct {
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

// HasUnfinishedChange reports whether an earlier run has stopped at a machine.
func HasUnfinishedChange(n *session.Node) bool {
	return n.Object.Metadata.Annotations[BaselineAnnotation] != "" || IsCordonedByGen(n)
}

func parseBaseline(n *session.Node) (before nodeBaseline, err error) {
	mark := n.Object.Metadata.Annotations[BaselineAnnotation]
	if mark == "" {
		return before, nil
	}
	if err := json.Unmarshal([]byte(mark), &before); err != nil {
		return before,
			fmt.Errorf("%s has an unfinished change, and the annotation with its earlier health cannot be parsed (%w): if the node "+
				"works, run kubectl annotate node %[1]s %[3]s-", n.Name, err, BaselineAnnotation)
	}
	return before, nil
}

func (v *NodeUpdate) takeBaseline(ctx context.Context, batch session.Nodes, mayCutPods bool) error {
	if err := v.Await(ctx, v.Timeout, func() error { return v.recordDaemonSets(ctx) }); err != nil {
		return err
	}
	if mayCutPods && !v.hasProblemBaseline() {
		if err := v.Await(ctx, v.Timeout, func() error { return v.recordProblems(ctx) }); err != nil {
			return err
		}
	}
	if v.node.IsControlPlane {
		v.baseline.Servers = v.API.ReachableServers(ctx)
	}
	if mayCutPods || v.baseline.PodNetwork {
		v.peers = v.peersOutsideBatch(batch)
		if err := v.recordPodNetwork(ctx); err != nil {
			return err
		}
	}
	return v.saveBaseline(ctx)
}

func (v *NodeUpdate) recordDaemonSets(ctx context.Context) error {
	ready, daemonSets, err := listReadyDaemonSets(ctx, v.Session, v.node)
	if err != nil {
		return err
	}
	v.baseline.Daemons = append(pick.Without(v.baseline.Daemons, ready), ready...)
	for _, set := range daemonSets {
		if !slices.Contains(ready, daemonSetName(set)) {
			continue
		}
		if v.baseline.Generations == nil {
			v.baseline.Generations = map[string]int{}
		}
		v.baseline.Generations[daemonSetName(set)] = set.Metadata.Generation
	}
	return nil
}

func (v *NodeUpdate) hasProblemBaseline() bool {
	return v.baseline.HasProblemList || v.baseline.PodNetwork
}

func (v *NodeUpdate) recordProblems(ctx context.Context) error {
	problems, err := v.Problems(ctx)
	if err != nil {
		return err
	}
	for _, f := range problems[v.node.Name] {
		v.baseline.Problems = append(v.baseline.Problems, f.About)
	}
	v.baseline.HasProblemList = true
	return nil
}

func (v *NodeUpdate) saveBaseline(ctx context.Context) error {
	text, err := json.Marshal(v.baseline)
	if err != nil {
		return err
	}
	return v.setBaselineAnnotation(ctx, string(text))
}

// setBaselineAnnotation removes the mark if the value is nil.
func (v *NodeUpdate) setBaselineAnnotation(ctx context.Context, value any) error {
	return v.API.Patch(ctx, v.node.Path(), object{"metadata": object{"annotations": object{BaselineAnnotation: value}}})
}

// requiresDaemonSet reports whether a DaemonSet had a Ready pod on the machine. A rollout that somebody has started since
// explains the loss of that pod, unless the machine had lost it before.
func (v *NodeUpdate) requiresDaemonSet(set kubeapi.DaemonSet) bool {
	generation, isKnown := v.baseline.Generations[daemonSetName(set)]
	isEdited := isKnown && generation != set.Metadata.Generation && v.baseline.Broken == ""
	return slices.Contains(v.baseline.Daemons, daemonSetName(set)) && !isEdited
}

func (v *NodeUpdate) checkDaemonSetPods(ctx context.Context) error {
	ready, daemonSets, err := listReadyDaemonSets(ctx, v.Session, v.node)
	if err != nil {
		return err
	}
	missing := pick.Where(pick.Without(v.baseline.Daemons, ready), func(name string) bool {
		if i := slices.IndexFunc(daemonSets, func(set kubeapi.DaemonSet) bool { return daemonSetName(set) == name }); i >= 0 {
			return v.requiresDaemonSet(daemonSets[i])
		}
		_, wasListed := v.baseline.Generations[name]
		return !wasListed // otherwise somebody has deleted it
	})
	if len(missing) > 0 {
		return v.regressionError("the pod of " + strings.Join(missing, ", ") + " is not Ready again")
	}
	return nil
}

func (v *NodeUpdate) checkNoNewProblem(ctx context.Context) error {
	if !v.hasProblemBaseline() {
		return nil
	}
	problems, unknown := v.Problems(ctx)
	return cmp.Or(v.findNewProblem(problems[v.node.Name]), unknown)
}

func (v *NodeUpdate) findNewProblem(problems []health.Finding) error {
	for _, f := range problems {
		if v.hasProblemBaseline() && !slices.Contains(v.baseline.Problems, f.About) {
			return v.regressionError(f.Text)
		}
	}
	return nil
}

// regressionError says that a part of the baseline no longer works.
func (v *NodeUpdate) regressionError(what string) error {
	return fmt.Errorf("%s\n  to accept the node as it is, run:\n    kubectl annotate node %s %s-", what, v.node.Name, BaselineAnnotation)
}

func (v *NodeUpdate) checkBaseline(ctx context.Context) error {
	if err := v.checkMounts(ctx); err != nil {
		return err
	}
	if err := v.deferIfPodsPending(ctx, v.checkDaemonSetPods(ctx)); err != nil {
		return err
	}
	return v.checkPodNetwork(ctx)
}

// Check lets a machine keep its change if all of its baseline still works.
func (v *NodeUpdate) Check(ctx context.Context) error {
	if err := v.CheckAPIReachable(ctx); err != nil {
		return err
	}
	return v.checkBaseline(ctx)
}

// CheckAPIReachable is the part of Check that a broken machine has to pass too.
func (v *NodeUpdate) CheckAPIReachable(ctx context.Context) error {
	if len(v.baseline.Servers) > 0 { // another API server would still reach its kubelet
		if lost := pick.Without(v.baseline.Servers, v.API.ReachableServers(ctx)); len(lost) > 0 {
			return fmt.Errorf("this computer no longer reaches %s", strings.Join(lost, ", "))
		}
	}
	return nil
}
