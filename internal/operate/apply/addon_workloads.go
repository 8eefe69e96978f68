package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"muster/internal/base/pick"
	"muster/internal/base/shell"
	"muster/internal/operate/apply/drift"
	"muster/internal/operate/kubeapi"
)

// workload is a Deployment or a StatefulSet. Of a DaemonSet it has only the metadata.
type workload struct {
	drift.ReleaseObject
	Spec struct {
		Replicas       int
		Paused         bool
		UpdateStrategy struct {
			Type          string
			RollingUpdate struct{ Partition int }
		}
	}
	Status struct{ ObservedGeneration, Replicas, UpdatedReplicas, AvailableReplicas int }
}

func (w workload) String() string { return w.Kind + " " + w.Metadata.Namespace + "/" + w.Metadata.Name }

// isRolledOut follows kubectl rollout status. A workload whose pods are replaced manually has no rollout.
func (w workload) isRolledOut() bool {
	if w.Spec.Paused || w.Spec.UpdateStrategy.Type == "OnDelete" {
		return true
	}
	return w.isGenerationObserved() && w.Status.UpdatedReplicas >= w.Status.Replicas-w.Spec.UpdateStrategy.RollingUpdate.Partition &&
		w.Status.AvailableReplicas >= w.Spec.Replicas
}

func (w workload) isGenerationObserved() bool {
	return w.Status.ObservedGeneration >= w.Metadata.Generation
}

// isDegraded reports whether it runs with fewer pods than it wants, as Cilium's operator does on a single node.
func (w workload) isDegraded() bool {
	return w.isGenerationObserved() && w.Status.AvailableReplicas > 0 && w.Status.AvailableReplicas < w.Spec.Replicas
}

func listWorkloads(ctx context.Context, api *kubeapi.Client, kinds ...string) (all []workload, err error) {
	for _, kind := range kinds {
		items, err := kubeapi.List[workload](ctx, api, "/apis/apps/v1/"+strings.ToLower(kind)+"s")
		if err != nil {
			return nil, err
		}
		for _, w := range items {
			w.APIVersion = "apps/v1"
			w.Kind = kind
			all = append(all, w)
		}
	}
	return all, nil
}

// addonWorkloads returns the workloads that an add-on declares, and those that operators have created for its objects.
func (s *clusterState) addonWorkloads(a addon, all []workload) []workload {
	declared := s.inspections[a.digest].declaredObjects()
	return pick.Where(all, func(w workload) bool {
		return w.IsDeclaredIn(declared) || (w.Release() == a.name && !w.WasCreatedBy(a.name))
	})
}

// skipOrphanedWorkloads reports the workloads that Helm no longer tracks, such as those of a failed upgrade. No run waits for them.
func (c *addonExecutor) skipOrphanedWorkloads(a addon, all []workload) {
	found := c.inspections[a.digest]
	for _, w := range all {
		if !w.WasCreatedBy(a.name) || w.IsDeclaredIn(found.Deployed) || w.Metadata.DeletionTimestamp != "" {
			continue
		}
		delete(c.record.Rollouts, w.Metadata.UID)
		if !slices.ContainsFunc(found.Holders, func(h drift.DataHolder) bool { return h.Ref() == w.Ref() }) {
			c.Progressf("  warning: the %s is no longer part of the add-on %s; to delete it, run:\n    kubectl delete %s %s -n %s", w,
				a.name,
				strings.ToLower(w.Kind), w.Metadata.Name, w.Metadata.Namespace)
		}
	}
}

// recordWorkloadBaseline keeps the notes of an unfinished run, so that a second run does not accept what the first one has broken.
func (c *addonExecutor) recordWorkloadBaseline(ctx context.Context) error {
	all, err := listWorkloads(ctx, c.API, "Deployment", "StatefulSet")
	if err != nil {
		return err
	}
	for _, a := range c.addons {
		state := c.record.AddonStates[a.name]
		if state.Unfinished {
			continue
		}
		state.Unfinished = true
		for _, w := range c.addonWorkloads(a, all) {
			if w.isGenerationObserved() && w.Status.AvailableReplicas < w.Spec.Replicas {
				state.Degraded = append(state.Degraded, w.Metadata.UID)
			}
		}
		c.record.AddonStates[a.name] = state
	}
	return nil
}

// awaitWorkloads waits for the add-ons' Deployments and StatefulSets, as long as they make progress. One pod is enough for
// a workload that lacked some before.
func (c *addonExecutor) awaitWorkloads(ctx context.Context) error {
	for _, a := range c.addons {
		var open []workload
		err := c.AwaitProgress(ctx, func() time.Duration { return c.Timeout }, func() (progress int, err error) {
			all, err := listWorkloads(ctx, c.API, "Deployment", "StatefulSet")
			if err != nil {
				return 0, err
			}
			own := c.addonWorkloads(a, all)
			for _, w := range pick.Where(own, workload.isGenerationObserved) {
				progress += w.Status.UpdatedReplicas
			}
			open = slices.DeleteFunc(own, workload.isRolledOut)
			for _, w := range open {
				mayLackPods := c.onlyCNI || slices.Contains(c.record.AddonStates[a.name].Degraded, w.Metadata.UID)
				if !mayLackPods || !w.isDegraded() {
					return progress, fmt.Errorf("the new pods of the %s are not Ready: see kubectl get pods -n %s", w, w.Metadata.Namespace)
				}
			}
			return progress, nil
		})
		if err != nil {
			return markIfCNIFailure(fmt.Errorf("the add-on %s: %w\n  correct the spec, or restore the previous one, and run %s again\n"+
				"  to accept the add-on as it is, add: -keep %s", a.name, err, c.Hints.Command("apply"), shell.QuoteIfNeeded(a.name)), a)
		}
		for _, w := range open {
			c.Progressf("  warning: the %s still has only %d of %d pods Ready", w, w.Status.AvailableReplicas, w.Spec.Replicas)
		}
	}
	return nil
}
