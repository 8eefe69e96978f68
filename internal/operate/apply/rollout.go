package apply

import (
	"context"
	"fmt"
	"slices"

	"muster/internal/base/pick"
	"muster/internal/operate/apply/drift"
	"muster/internal/operate/kubeapi"
)

func (c *addonExecutor) recordDaemonSetBaseline(ctx context.Context) error {
	now, err := kubeapi.List[kubeapi.DaemonSet](ctx, c.API, kubeapi.DaemonSetsPath)
	if err != nil {
		return err
	}
	if c.record.Rollouts == nil {
		c.record.Rollouts = map[string]int{}
	}
	for _, d := range pick.Where(now, kubeapi.DaemonSet.IsRolledOut) {
		c.record.Rollouts[d.Metadata.UID] = d.Metadata.Generation
	}
	return c.record.Save(ctx, c.API)
}

// awaitDaemonSetRollouts waits for the DaemonSets that add-ons have changed, such as the CNI plugin's, as long as they
// make progress. It ignores a DaemonSet that already lacked a pod before, because a node that is powered off blocks a
// rollout.
func (c *addonExecutor) awaitDaemonSetRollouts(ctx context.Context) error {
	for most := -1; ; {
		var open []kubeapi.DaemonSet
		err := c.Await(ctx, c.Timeout, func() error {
			changed, err := c.changedDaemonSets(ctx)
			if err != nil {
				return err
			}
			updated := 0
			for _, d := range changed {
				if d.Status.ObservedGeneration >= d.Metadata.Generation {
					updated += d.Status.UpdatedNumberScheduled
				}
			}
			open = slices.DeleteFunc(changed, kubeapi.DaemonSet.IsRolledOut)
			if len(open) > 0 && updated <= most {
				return fmt.Errorf("the new pods of the DaemonSet %s/%s are not Ready", open[0].Metadata.Namespace, open[0].Metadata.Name)
			}
			most = updated
			return nil
		})
		if err != nil {
			err = fmt.Errorf("%w: see kubectl get pods -A\n  correct the spec, or restore the previous one, and run %s again\n"+
				"  to accept the add-on as it is, add -keep with its name", err, c.Hints.Command("apply"))
			return markIfCNIFailure(err, c.addonsOwningDaemonSets(open)...)
		}
		if len(open) == 0 {
			return nil
		}
	}
}

// addonsOwningDaemonSets returns the add-ons that declare the DaemonSets. If no add-on declares one of them, for
// example because an operator created it, the result is all add-ons of the run.
func (c *addonExecutor) addonsOwningDaemonSets(sets []kubeapi.DaemonSet) (owners []addon) {
	for _, d := range sets {
		set := drift.ReleaseObject{APIVersion: "apps/v1", Kind: "DaemonSet"}
		set.Metadata.Namespace = d.Metadata.Namespace
		set.Metadata.Name = d.Metadata.Name
		i := slices.IndexFunc(c.addons, func(a addon) bool { return set.IsDeclaredIn(c.inspections[a.digest].declaredObjects()) })
		if i < 0 {
			return c.addons
		}
		owners = append(owners, c.addons[i])
	}
	return owners
}

func (c *addonExecutor) changedDaemonSets(ctx context.Context) ([]kubeapi.DaemonSet, error) {
	now, err := kubeapi.List[kubeapi.DaemonSet](ctx, c.API, kubeapi.DaemonSetsPath)
	return pick.Where(now, func(d kubeapi.DaemonSet) bool {
		before, wasWhole := c.record.Rollouts[d.Metadata.UID]
		return wasWhole && before < d.Metadata.Generation && d.Spec.UpdateStrategy.Type != "OnDelete"
	}), err
}
