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

// awaitRollouts waits for the DaemonSets that add-ons have changed, such as the CNI plugin's, as long as they make
// progress. It leaves out one that lacked a pod before, because a node that is off holds up a rollout.
func (r *run) awaitRollouts(ctx context.Context, before []daemonSet) error {
	for most := -1; ; {
		var open []daemonSet
		err := r.await(ctx, r.Timeout, func() error {
			changed, err := r.changedSince(ctx, before)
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
			return fmt.Errorf("%w: see kubectl get pods -A; gen apply with the old spec installs the old add-on again", err)
		}
		if len(open) == 0 {
			return nil
		}
	}
}

func (r *run) changedSince(ctx context.Context, before []daemonSet) ([]daemonSet, error) {
	now, err := kubeapi.List[daemonSet](ctx, r.api, daemonSets)
	return where(now, func(d daemonSet) bool {
		return d.Spec.UpdateStrategy.Type != "OnDelete" && slices.ContainsFunc(before, func(old daemonSet) bool {
			return old.Metadata.UID == d.Metadata.UID && old.Metadata.Generation < d.Metadata.Generation && old.isRolledOut()
		})
	}), err
}
