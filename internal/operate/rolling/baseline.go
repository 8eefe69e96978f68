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

// BaselineAnnotation stores a Node's baseline from before its change until the Node has passed the Gate. After a
// failure, the next run starts with that machine, and checks it against the same baseline. Otherwise each run would
// break one more machine.
const BaselineAnnotation = rendezvous.BaselineAnnotation

// nodeBaseline records what worked on a machine before its change.
type nodeBaseline struct {
	Daemons []string `json:"daemonSets"`
	// Generations maps the DaemonSets in Daemons to their metadata.generation.
	Generations map[string]int `json:"generations,omitempty"`
	// PodNetwork is true if a test pod has started in the pod network. The test runs only if the change may disrupt
	// pod networking.
	PodNetwork bool `json:"podNetwork"`
	// Service is true if the test pod has reached the Service "kubernetes". Peer is the node on which the test pod has
	// reached another pod.
	Service bool   `json:"service"`
	Peer    string `json:"peer"`
	// NoDNS is true if DNS lookups failed in the test pod, but worked in the pod on Peer.
	NoDNS bool `json:"noDNS,omitempty"`
	// Problems holds the About field of each health problem that the machine already had. The list is valid only if
	// HasProblemList or PodNetwork is true.
	Problems       []string `json:"problems,omitempty"`
	HasProblemList bool     `json:"hasProblemList,omitempty"`
	// Mounts are the mount points of system.mounts that were mounted.
	Mounts []string `json:"mounts,omitempty"`
	// Servers are the API server addresses that gen could reach. They are recorded only for control planes.
	Servers []string `json:"servers"`
	// Broken describes the check that has failed after the change. gen status reads this field too.
	Broken string `json:"broken,omitempty"`
}

// HasUnfinishedChange reports whether an earlier run has stopped at the machine, and has left its baseline or its
// cordon.
func HasUnfinishedChange(n *session.Node) bool {
	return (n.Object.Metadata.Annotations[BaselineAnnotation] != "" || IsCordonedByGen(n)) && !n.IsUnderMaintenance()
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
	ready, daemonSets, err := listReadyDaemonSets(ctx, v.Session, v.node, isServing) // a crash loop is no part of the baseline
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

// setBaselineAnnotation sets BaselineAnnotation on the Node, or removes the annotation if value is nil.
// The mark of a maintenance that kubectl uncordon has ended goes with it, or the next cordon would revive it.
func (v *NodeUpdate) setBaselineAnnotation(ctx context.Context, value any) error {
	marks := object{BaselineAnnotation: value}
	if value == nil && v.node.Object.Metadata.Annotations[rendezvous.MaintenanceAnnotation] != "" && !v.node.IsUnderMaintenance() {
		marks[rendezvous.MaintenanceAnnotation] = nil
	}
	return v.API.Patch(ctx, v.node.Path(), object{"metadata": object{"annotations": marks}})
}

// requiresDaemonSet reports whether a DaemonSet must have a Ready pod on the machine, because it had one in the
// baseline. A DaemonSet that was edited since is exempt, because its rollout explains the missing pod. The exemption
// does not apply to a machine that is marked broken.
func (v *NodeUpdate) requiresDaemonSet(set kubeapi.DaemonSet) bool {
	generation, isKnown := v.baseline.Generations[daemonSetName(set)]
	isEdited := isKnown && generation != set.Metadata.Generation && v.baseline.Broken == ""
	return slices.Contains(v.baseline.Daemons, daemonSetName(set)) && !isEdited
}

func (v *NodeUpdate) checkDaemonSetPods(ctx context.Context) error {
	ready, daemonSets, err := listReadyDaemonSets(ctx, v.Session, v.node, kubeapi.Pod.IsReady)
	if err != nil {
		return err
	}
	missing := pick.Where(pick.Without(v.baseline.Daemons, ready), func(name string) bool {
		if i := slices.IndexFunc(daemonSets, func(set kubeapi.DaemonSet) bool { return daemonSetName(set) == name }); i >= 0 {
			return v.requiresDaemonSet(daemonSets[i])
		}
		_, wasListed := v.baseline.Generations[name]
		return !wasListed // a DaemonSet that existed before and is gone was deleted on purpose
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

// regressionError returns the error for a part of the baseline that no longer works, with the command to accept the
// node as it is.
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

// Check returns nil if everything in the baseline still works, so that the machine may keep its change.
func (v *NodeUpdate) Check(ctx context.Context) error {
	if err := v.CheckAPIReachable(ctx); err != nil {
		return err
	}
	return v.checkBaseline(ctx)
}

// CheckAPIReachable returns an error if gen no longer reaches an API server address from the baseline. It is the only
// part of Check that an already broken machine must pass.
func (v *NodeUpdate) CheckAPIReachable(ctx context.Context) error {
	// Calls to the machine would still succeed if its API server were unreachable, because they can use another API
	// server.
	if len(v.baseline.Servers) > 0 {
		if lost := pick.Without(v.baseline.Servers, v.API.ReachableServers(ctx)); len(lost) > 0 {
			return fmt.Errorf("this computer no longer reaches %s", strings.Join(lost, ", "))
		}
	}
	return nil
}
