package health

import (
	"context"
	"slices"
	"time"

	"muster/internal/base/code"
	"muster/internal/rendezvous"
)

// The values of Finding.About for the runs of gen apply and gen remove.
const (
	aboutCurrentRun = "current run"
	aboutLastRun    = "last run"
	aboutRefusedRun = "refused run"
)

// ReportsOperation is true if the finding is the state of a current or past run of gen apply or gen remove.
func (f Finding) ReportsOperation() bool {
	return slices.Contains([]string{aboutCurrentRun, aboutLastRun, aboutRefusedRun}, f.About)
}

// findLeaseHolder returns the run that holds the Lease of gen apply and gen remove.
func (c *clusterChecker) findLeaseHolder() (_ rendezvous.Run, found bool) {
	for _, l := range c.systemLeases.Items {
		if l.Metadata.Name == rendezvous.OperationLeaseName && !c.hasExpired(l) {
			return rendezvous.ParseLeaseHolder(l.Spec.HolderIdentity, l.Metadata.Annotations)
		}
	}
	return rendezvous.Run{}, false
}

// checkRuns reports who is running gen apply or gen remove, and how the last run has ended.
func (c *clusterChecker) checkRuns(ctx context.Context) error {
	var stored struct{ Data map[string]string }
	if err := c.api.get(ctx, "/api/v1/namespaces/kube-system/configmaps/"+rendezvous.LastRunName, plainJSON, &stored); err != nil {
		return err
	}
	last, hasLast := rendezvous.ParseRun(stored.Data[rendezvous.LastRunKey])
	holder, isHeld := c.findLeaseHolder()
	if isHeld && !last.IsEndOf(holder) {
		c.add(code.RunInProgress, SeverityNote, "", aboutCurrentRun, "a run is in progress: %s", holder)
	}
	const advice = "run the same command again"
	switch {
	case !hasLast, last.Ended.IsZero() && last.Started.Equal(holder.Started):
	case last.Ended.IsZero():
		c.add(code.RunStopped, SeverityRisk, "", aboutLastRun, "the last run was killed, or has lost its connection (%s); %s", last, advice)
	case last.Failure != "":
		c.add(code.RunStopped, SeverityRisk, "", aboutLastRun, "the last run has stopped (%s): %s; fix the cause, and %s", last,
			last.Failure, advice)
	default:
		c.add(code.RunFinished, SeverityNote, "", aboutLastRun, "the last run has finished after %s: %s",
			last.Ended.Sub(last.Started).Round(time.Second), last)
	}
	if refused, found := rendezvous.ParseRun(stored.Data[rendezvous.RefusedRunKey]); found {
		c.add(code.RunRefused, SeverityNote, "", aboutRefusedRun, "the latest plan was refused (%s): %s", refused, refused.Failure)
	}
	return nil
}
