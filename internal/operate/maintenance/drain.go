package maintenance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"muster/internal/base/code"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
)

// Drain takes a machine out of service. It returns the plan if the plan was shown, even if a later step fails.
func Drain(ctx context.Context, config Config) (*session.Plan, error) {
	return run(ctx, config, (*machineRun).planDrain)
}

// planDrain also checks a machine that is already under maintenance, because the user may be about to power it off.
func (r *machineRun) planDrain(ctx context.Context) (session.Work, error) {
	n := r.node
	isNew, isReady := !n.IsUnderMaintenance(), n.Object.IsReady()
	drains := isNew && isReady
	backsUp := isNew && n.IsControlPlane && r.Backup != nil
	if n.IsControlPlane {
		r.planControlPlane(ctx)
	}
	if backsUp {
		r.plan.Changes.Add("", "backup")
	}
	if drains {
		r.plan.Changes.Add(n.Name, "drain")
		r.readMounts(ctx)
	}
	if isNew {
		r.plan.Changes.Add(n.Name, "it stays cordoned, and may be off; other runs skip it")
	}
	if isNew && !isReady {
		r.plan.Warnings.Add(code.DrainImpossible, n.Name,
			"it is not drained, because it is not Ready: Kubernetes replaces its pods after five minutes, except those of StatefulSets")
	}
	forecast := r.drainer.NewForecast(r.plan, nil)
	if drains {
		if err := forecast.RefuseStayingPods(ctx, n); err != nil {
			return session.Work{}, err
		}
	}
	phases := []session.Phase{
		session.NewPhase("backup", backsUp, r.Backup),
		session.NewPhase("drain", isReady, r.drain),
		session.NewPhase("cordon", !isReady, r.markUnready),
	}
	err := forecast.PredictVisits(ctx, []rolling.Visit{{Node: n, IsDrained: drains, StopsPods: true}})
	return session.Work{Plan: r.plan, Phases: func() []session.Phase { return phases }}, err
}

// readMounts adds the machine's data disks to its baseline. A machine that starts no pod can still be drained.
func (r *machineRun) readMounts(ctx context.Context) {
	seen, err := r.Call(ctx, r.node, min(10*r.PollInterval, r.Timeout), "answer mounts applied_mounts\nread_mounts", nil)
	if err != nil {
		r.plan.Warnings.Addf(code.NotTested, r.node.Name, "its mounts will not be checked afterwards, because %s",
			session.WithoutAdvice(err))
		return
	}
	missing := strings.Fields(seen["missing-mounts"])
	for line := range strings.Lines(seen["mounts"]) {
		fields := strings.Fields(strings.ReplaceAll(line, `\134`, `\`))
		if len(fields) > 1 && !slices.Contains(missing, fields[1]) {
			r.update.ExpectMounts(fields[1])
		}
	}
}

func (r *machineRun) drain(ctx context.Context) error {
	n := r.node
	if err := r.beginDrain(ctx); err != nil {
		return fmt.Errorf("%s is not drained: %w", n.Name, err)
	}
	if err := r.drainAndMark(ctx); err != nil {
		return errors.Join(fmt.Errorf("%s stays in service, so do not power it off: %w", n.Name, err),
			r.update.Abort(ctx), r.drainer.CleanUpFailedDrain(ctx, err))
	}
	return nil
}

func (r *machineRun) beginDrain(ctx context.Context) error {
	if err := r.guard.Check(ctx); err != nil {
		return err
	}
	if !rolling.IsCordonedByGen(r.node) { // otherwise this run resumes the drain of an interrupted one
		if err := r.guard.CheckEarlierRuns(ctx, r.node); err != nil {
			return err
		}
	}
	if err := r.guard.ResumeTracking(r.node); err != nil {
		return err
	}
	r.controlPlane.IgnoreHealth(r.Nodes().ControlPlanes()) // the quorum decides, and the machine itself may be the sick one
	return r.update.Begin(ctx, session.Nodes{r.node}, true)
}

func (r *machineRun) drainAndMark(ctx context.Context) error {
	if err := r.drainer.Drain(ctx, r.node); err != nil {
		return err
	}
	if err := r.update.CompleteBaseline(ctx); err != nil {
		return err
	}
	if err := r.guard.Check(ctx); err != nil {
		return err
	}
	return r.checkAndMark(ctx)
}

func (r *machineRun) markUnready(ctx context.Context) error {
	if err := r.update.ExpectHealth(ctx); err != nil {
		return err
	}
	return r.checkAndMark(ctx)
}

// checkAndMark does the checks before a reboot, because the pods that are left stop when the machine goes off.
func (r *machineRun) checkAndMark(ctx context.Context) error {
	alone := session.Nodes{r.node}
	if err := r.guard.CheckBeforeStop(ctx, alone, alone); err != nil {
		return err
	}
	if err := r.guard.TrackWorkloads(ctx, r.node); err != nil {
		return err
	}
	if err := r.awaitQuorum(ctx); err != nil {
		return err
	}
	return r.update.BeginMaintenance(ctx, "since "+time.Now().UTC().Format("2006-01-02 15:04 UTC")+", by "+r.Common.By)
}
