package apply

import (
	"context"
	"fmt"
	"slices"

	"muster/internal/operate/apply/kubeapi"
)

const daemonSets = "/apis/apps/v1/daemonsets"

type daemonSet struct {
	Metadata struct {
		Name, Namespace, UID string
		Generation           int
	}
	Spec   struct{ UpdateStrategy struct{ Type string } }
	Status struct{ ObservedGeneration, DesiredNumberScheduled, UpdatedNumberScheduled, NumberAvailable int }
}

func (d daemonSet) isRolledOut() bool {
	s := d.Status
	return s.ObservedGeneration >= d.Metadata.Generation && min(s.UpdatedNumberScheduled, s.NumberAvailable) >= s.DesiredNumberScheduled
}

func (r *run) noteRollouts(ctx context.Context) error {
	now, err := kubeapi.List[daemonSet](ctx, r.api, daemonSets)
	if err != nil {
		return err
	}
	if r.record.Rollouts == nil {
		r.record.Rollouts = map[string]int{}
	}
	for _, d := range where(now, daemonSet.isRolledOut) {
		r.record.Rollouts[d.Metadata.UID] = d.Metadata.Generation
	}
	return r.saveCluster(ctx)
}

// awaitRollouts waits for the DaemonSets that add-ons have changed, such as the CNI plugin's, as long as they make
// progress. It leaves out one that lacked a pod before, because a node that is off holds up a rollout.
func (r *run) awaitRollouts(ctx context.Context) error {
	for most := -1; ; {
		var open []daemonSet
		err := r.await(ctx, r.Timeout, func() error {
			changed, err := r.changedDaemonSets(ctx)
			if err != nil {
				return err
			}
			updated := 0
			for _, d := range changed {
				if d.Status.ObservedGeneration >= d.Metadata.Generation {
					updated += d.Status.UpdatedNumberScheduled
				}
			}
			open = slices.DeleteFunc(changed, daemonSet.isRolledOut)
			if len(open) > 0 && updated <= most {
				return fmt.Errorf("the new pods of the DaemonSet %s/%s are not Ready", open[0].Metadata.Namespace, open[0].Metadata.Name)
			}
			most = updated
			return nil
		})
		if err != nil {
			return fmt.Errorf("%w: see kubectl get pods -A; gen apply with the old spec installs the old add-on again, "+
				"and -keep with its name accepts the new one", err)
		}
		if len(open) == 0 {
			return nil
		}
	}
}

func (r *run) changedDaemonSets(ctx context.Context) ([]daemonSet, error) {
	now, err := kubeapi.List[daemonSet](ctx, r.api, daemonSets)
	return where(now, func(d daemonSet) bool {
		before, wasWhole := r.record.Rollouts[d.Metadata.UID]
		return wasWhole && before < d.Metadata.Generation && d.Spec.UpdateStrategy.Type != "OnDelete"
	}), err
}
