package apply

import (
	"context"
	"fmt"

	"muster/internal/base/pick"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
)

// changer is what the phases share. It sends jobs, and keeps the records.
type changer struct {
	*session.Session
	*clusterState
	store *store
	plane *rolling.ControlPlane
	gate  *rolling.Gate
}

func (c *changer) runJob(ctx context.Context, j *job) error {
	j.Check = c.gate.At(j).Check
	if j.skipsHealth() {
		j.Check = c.gate.At(j).CheckAPIReachable
	}
	if err := c.Send(ctx, j.Job, j.complete()); err != nil {
		return err
	}
	if j.Variables["restore_files"] == nil {
		j.LastApplied = j.record
		j.OnDisk = j.disk
	}
	return nil
}

// saveRecords writes down what the plan has found out, before the files change from which it did.
func (c *changer) saveRecords(ctx context.Context) error {
	if err := c.saveSalt(ctx, c.API); err != nil {
		return err
	}
	if err := c.record.Save(ctx, c.API); err != nil {
		return err
	}
	c.claimObjects(ctx)
	return session.InParallelWithProgress(c.Poller, func(ctx context.Context, m *machine) error {
		if m.KeepsMarks {
			return c.giveMarks(ctx, m, nil)
		}
		return c.saveRecord(ctx, m)
	})(ctx, pick.Where(c.machines, func(m *machine) bool { return m.Adopted || len(m.Kept) > 0 }))
}

func (c *changer) saveRecord(ctx context.Context, m *machine) error {
	text := m.LastApplied.Bytes()
	_, err := c.Call(ctx, m.Node, c.Timeout, fmt.Sprint("save_record ", len(text)), text)
	return err
}
