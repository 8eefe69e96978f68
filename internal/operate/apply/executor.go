package apply

import (
	"context"
	"fmt"

	"muster/internal/base/pick"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
)

// planExecutor has the state that all phases share. It sends jobs to machines, and saves the records.
type planExecutor struct {
	*session.Session
	*clusterState
	configMaps   *configMapStore
	controlPlane *rolling.ControlPlane
	gate         *rolling.Gate
}

func (c *planExecutor) runJob(ctx context.Context, j *applyJob) error {
	j.Check = c.gate.UpdateFor(j).Check
	if j.skipsHealthCheck() {
		j.Check = c.gate.UpdateFor(j).CheckAPIReachable
	}
	if err := c.Send(ctx, j.Job, j.finalize()); err != nil {
		return err
	}
	if j.Variables["restore_files"] == nil {
		j.LastApplied = j.record
		j.OnDisk = j.disk
	}
	return nil
}

// saveRecords saves the cluster's and the machines' records as planning has reconstructed them. It must run before any
// job changes the files from which they were reconstructed.
func (c *planExecutor) saveRecords(ctx context.Context) error {
	if err := c.saveSalt(ctx, c.API); err != nil {
		return err
	}
	if err := c.record.Save(ctx, c.API); err != nil {
		return err
	}
	c.takeFieldOwnership(ctx)
	return session.InParallelWithProgress(c.Poller, func(ctx context.Context, m *comparedMachine) error {
		if m.KeepsLabelsOrTaints {
			return c.patchLabelsAndTaints(ctx, m, nil)
		}
		return c.saveMachineRecord(ctx, m)
	})(ctx, pick.Where(c.machines, func(m *comparedMachine) bool { return m.LacksRecord || len(m.Kept) > 0 }))
}

func (c *planExecutor) saveMachineRecord(ctx context.Context, m *comparedMachine) error {
	text := m.LastApplied.Bytes()
	_, err := c.Call(ctx, m.Node, c.Timeout, fmt.Sprint("save_record ", len(text)), text)
	return err
}
