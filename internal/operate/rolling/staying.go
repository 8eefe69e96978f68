package rolling

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// A pod stays on a drained machine if its data is in a directory of that machine, and its replacement could be
// scheduled elsewhere. The kubelet restarts such a pod next to its data.

// partitionStaying splits pods into those that must stay on their nodes, and those that a drain can evict.
func (d *Drainer) partitionStaying(ctx context.Context, pods []kubeapi.Pod) (staying, others []kubeapi.Pod, err error) {
	for _, pod := range pods {
		stays, err := d.mustStay(ctx, pod)
		switch {
		case err != nil:
			return nil, nil, err
		case stays:
			staying = append(staying, pod)
		default:
			others = append(others, pod)
		}
	}
	return staying, others, nil
}

func (d *Drainer) mustStay(ctx context.Context, pod kubeapi.Pod) (bool, error) {
	isReplaced := isLongRunning(pod) || isActiveJobPod(pod)
	if !isReplaced || pod.IsTerminating() {
		return false, nil
	}
	volumes, err := d.listClaimedVolumes(ctx, pod)
	if err != nil {
		return false, err
	}
	if len(WritableHostPaths(pod, d.KubeletRoots)) == 0 && !slices.ContainsFunc(volumes, PersistentVolume.IsDirectory) {
		return false, nil
	}
	isAlternative := func(n *session.Node) bool { return n.Name != pod.Spec.NodeName && canRunOn(pod, volumes, n) }
	return slices.ContainsFunc(d.Nodes(), isAlternative), nil
}

// keepOnNodes prepares for the downtime of pods that are not evicted, because a reboot may still stop them. It waits
// until a dry run of their eviction succeeds. It then records their nodes, so that a later check notices a pod that
// has moved away from its data.
func (d *Drainer) keepOnNodes(ctx context.Context, staying []kubeapi.Pod) error {
	err := d.Await(ctx, d.Timeout, func() error {
		for _, pod := range staying {
			if err := d.evict(ctx, pod, true); err != nil {
				return err
			}
		}
		return d.checkBudgetsAllowAll(ctx, pick.Where(staying, kubeapi.Pod.IsReady))
	})
	if err != nil {
		return err
	}
	return d.workloads.recordPlacements(ctx, staying)
}

type disruptionBudget struct {
	Metadata kubeapi.Metadata
	Spec     struct{ Selector *kubeapi.LabelSelector }
	Status   struct{ DisruptionsAllowed int }
}

// checkBudgetsAllowAll returns an error if a disruption budget does not allow the pods to stop together. A dry run of
// an eviction judges only one pod.
func (d *Drainer) checkBudgetsAllowAll(ctx context.Context, pods []kubeapi.Pod) error {
	if len(pods) < 2 {
		return nil
	}
	budgets, err := kubeapi.List[disruptionBudget](ctx, d.API, "/apis/policy/v1/poddisruptionbudgets")
	for _, b := range budgets {
		covered := pick.Where(pods, func(p kubeapi.Pod) bool {
			return p.Metadata.Namespace == b.Metadata.Namespace && b.Spec.Selector != nil && b.Spec.Selector.Matches(p.Metadata.Labels)
		})
		if len(covered) > b.Status.DisruptionsAllowed {
			return fmt.Errorf("the pods %s stay with their data, and would stop together, but the PodDisruptionBudget %s allows %d\n"+
				"  if they are on different nodes, lower -max-unavailable. To accept the downtime, add -no-drain",
				joinPodNames(covered), b.Metadata.Name, b.Status.DisruptionsAllowed)
		}
	}
	return err
}

// placement counts a workload's pods on the node that has their data, and on all other nodes.
type placement struct {
	owner           group
	node            string
	here, elsewhere int
}

func (l *workloadTracker) readPlacement(ctx context.Context, owner group, node string) (placement, error) {
	found := placement{owner: owner, node: node}
	pods, err := l.reader.listPods(ctx, owner, "")
	for _, pod := range pods {
		switch {
		case pod.IsTerminating(), pod.IsFinished(), pod.Spec.NodeName == "":
		case pod.Spec.NodeName == node:
			found.here++
		default:
			found.elsewhere++
		}
	}
	return found, err
}

func (l *workloadTracker) recordPlacements(ctx context.Context, staying []kubeapi.Pod) error {
	if err := l.reader.resolveOwners(ctx, staying...); err != nil {
		return err
	}
	for _, pod := range pick.Where(staying, isLongRunning) {
		found, err := l.readPlacement(ctx, l.reader.ownerOf(pod), pod.Spec.NodeName)
		if err != nil {
			return err
		}
		if !slices.Contains(l.placements, found) {
			l.placements = append(l.placements, found)
		}
	}
	return nil
}

// checkPlacements returns ErrClusterDegraded if Kubernetes has moved a staying pod during its machine's change. It
// does that if a reboot outlasts the pod's tolerations, or if the kubelet terminates pods at shutdown.
func (l *workloadTracker) checkPlacements(ctx context.Context) error {
	if l.isMidChange() {
		return nil
	}
	var moved []error
	for _, before := range l.placements {
		now, err := l.readPlacement(ctx, before.owner, before.node)
		if err != nil {
			return err
		}
		if now.here < before.here && now.elsewhere > before.elsewhere {
			moved = append(moved, fmt.Errorf("Kubernetes has moved a pod of %s to another node, but its data is still on %s\n"+
				"  give the workload a nodeSelector for %[2]s, so that the pod returns", before.owner, before.node))
		}
	}
	l.placements = nil
	if len(moved) > 0 {
		return errors.Join(ErrClusterDegraded, errors.Join(moved...))
	}
	return nil
}
