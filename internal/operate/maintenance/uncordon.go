package maintenance

import (
	"context"
	"fmt"
	"slices"

	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
	"muster/internal/rendezvous"
)

// Uncordon brings a machine back into service. It returns the plan if the plan was shown, even if a later step fails.
func Uncordon(ctx context.Context, config Config) (*session.Plan, error) {
	return run(ctx, config, (*machineRun).planUncordon)
}

// planUncordon also finishes what an interrupted run, or kubectl uncordon, has left on the Node.
func (r *machineRun) planUncordon(context.Context) (session.Work, error) {
	n := r.node
	isOut := n.Object.Spec.Unschedulable || rolling.HasUnfinishedChange(n) ||
		n.Object.Metadata.Annotations[rendezvous.MaintenanceAnnotation] != ""
	hasWaitingPods := n.Object.Metadata.Annotations[rendezvous.EvictedAnnotation] != ""
	if isOut {
		r.plan.Changes.Add(n.Name, "wait until it works as before", "uncordon")
	}
	if hasWaitingPods {
		r.plan.Changes.Add(n.Name, "check that the pods which wait for it become Ready")
	}
	phases := []session.Phase{
		session.NewPhase("health", isOut, r.awaitHealth),
		session.NewPhase("uncordon", isOut, r.update.EndMaintenance),
		session.NewPhase("workloads", hasWaitingPods, r.awaitWaitingPods),
	}
	return session.Work{Plan: r.plan, Phases: func() []session.Phase { return phases }}, nil
}

func (r *machineRun) awaitHealth(ctx context.Context) error {
	if !r.node.Object.IsReady() {
		r.Progressf("  %s: waiting until it is Ready", r.node.Name)
	}
	if err := r.awaitMachineAndStore(ctx); err != nil {
		return fmt.Errorf("%s is not uncordoned: %w", r.node.Name, err)
	}
	return nil
}

func (r *machineRun) awaitMachineAndStore(ctx context.Context) error {
	if err := r.update.AwaitReturn(ctx); err != nil || !r.node.IsControlPlane {
		return err
	}
	return r.Await(ctx, r.Timeout, func() error {
		if slices.Contains(r.SilentStores(ctx), r.node.Name) {
			return fmt.Errorf("its rendezvous cannot read the store: see %s", r.Hints.Command("logs", r.node.Name, "muster-rendezvous"))
		}
		return nil
	})
}

func (r *machineRun) awaitWaitingPods(ctx context.Context) error {
	if err := r.guard.ResumeTracking(r.node); err != nil {
		return err
	}
	r.guard.MarkAllUncordoned()
	return r.guard.Check(ctx)
}
