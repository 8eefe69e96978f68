package operate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"muster/internal/base/panics"
	"muster/internal/operate/status"
	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
)

// Look returns what the control planes say now.
func (c *Cluster) Look(ctx context.Context) status.ClusterView {
	view, _ := c.readStatusAndHealth(ctx)
	return view
}

// readStatusAndHealth asks for the report of the store, and each control plane for its health.
func (c *Cluster) readStatusAndHealth(ctx context.Context) (status.ClusterView, []healthResponse) {
	asked := make(chan []healthResponse)
	go func() {
		defer panics.Catch()
		asked <- c.queryAllHealth(ctx)
	}()
	report, failure := c.failoverClient.Status(ctx)
	answers := <-asked
	return c.buildStatusView(report, failure, answers), answers
}

// buildStatusView puts the answers of the control planes together, and adds the machines of the spec.
func (c *Cluster) buildStatusView(report rendezvous.StatusReport, failure error, answers []healthResponse) status.ClusterView {
	failure = c.withCredentialAdvice("a control plane", failure)
	formatCommandsInStatus(&report, c.options.Hints)
	view := status.ClusterView{StatusReport: report, Failure: failure, Silent: map[string]string{}, OutdatedRendezvous: map[string]bool{}}
	view.Hints = c.options.Hints
	view.GuardsQuorum = false // it is for gen revoke, and no part of what gen status prints
	view.Cluster = c.Metadata.Name.V
	view.RenewsCertificates = c.Spec.Kubernetes.RenewCertificates.V
	for _, n := range c.Spec.Nodes.Items {
		if i := slices.IndexFunc(view.Nodes, func(k rendezvous.Node) bool { return k.Name == n.Name.V }); i < 0 {
			view.Nodes = append(view.Nodes, rendezvous.Node{Name: n.Name.V, Role: credential.Role(n.Role.V), Step: status.StepNoContact})
		}
	}
	for i, n := range view.Nodes {
		if view.Admitted.Excludes(n.Name) && slices.Contains(c.controlPlaneNames(), n.Name) && !n.Revoked {
			view.Nodes[i].Error = "the cluster was restored without it; what to do: " +
				c.options.Hints.Quoted("reopen", n.Name) + " admits it"
		}
	}
	for _, a := range answers {
		var refusal *rendezvous.Error
		switch {
		case a.err == nil:
			view.ControlPlanes = append(view.ControlPlanes, a.health)
		case rendezvous.IsUnknownCall(a.err):
			view.OutdatedRendezvous[a.String()] = true
			view.Silent[a.String()] = "it runs the rendezvous of an earlier release, which does not support backups or detailed status; " +
				"see " +
				`docs/upgrade.md, "Update the rendezvous"`
		case errors.As(a.err, &refusal):
			view.Silent[a.String()] = refusal.Message
		}
	}
	if c.options.Local != nil {
		c.addLocalVMState(&view, answers)
	}
	return view
}

// WaitOptions says how machines are followed.
type WaitOptions struct {
	// Watch shows them.
	Watch *status.ProgressDisplay
	// Timeout is how long nothing may change. 0 is for ever.
	Timeout time.Duration
	// Emulated machines are asked less often, because each answer takes them about a second of the time that they need
	// to start Kubernetes.
	Emulated bool
}

func (w WaitOptions) pollInterval() time.Duration {
	if w.Emulated {
		return 10 * PollInterval
	}
	return PollInterval
}

// PollInterval is the pause between two rounds of questions. Tests shorten it.
var PollInterval = 2 * time.Second

// WaitReady returns when every node of the spec is Ready.
func (c *Cluster) WaitReady(ctx context.Context, w WaitOptions) (status.ClusterView, error) {
	return c.watchUntilReady(ctx, w, c.nodeNames(), nil, func(answers []healthResponse) error {
		if slices.ContainsFunc(answers, func(a healthResponse) bool { return !rendezvous.IsUnknownCall(a.err) }) {
			return nil
		}
		return fmt.Errorf("no control plane can report which machines are Ready:\n  %s",
			c.rendezvousUpdateHint(answers[0].controlPlaneClient))
	})
}

// watchUntilReady shows the machines with these names until all are Ready. It calls each after every round of questions. If
// correct is not nil, it may change the machines before they are shown.
func (c *Cluster) watchUntilReady(ctx context.Context, w WaitOptions, names []string, correct func([]status.MachineProgress) error,
	each func([]healthResponse) error) (status.ClusterView, error) {
	for changed := time.Now(); ; {
		view, answers := c.readStatusAndHealth(ctx)
		machines := view.Machines(names)
		if correct != nil {
			if err := correct(machines); err != nil {
				return view, err
			}
		}
		if w.Watch.Show(c.options.Now(), view, machines) {
			changed = time.Now()
		}
		before := time.Now()
		if err := each(answers); err != nil {
			return view, err
		}
		changed = changed.Add(time.Since(before)) // sending a backup is no waiting
		if !slices.ContainsFunc(machines, func(m status.MachineProgress) bool { return !m.Ready }) {
			return view, nil
		}
		if w.Timeout > 0 && time.Since(changed) >= w.Timeout {
			return view, fmt.Errorf("nothing has changed for %s (-timeout); %s\n%s", w.Timeout, view.Summary(),
				status.DescribeUnreadyMachines(machines))
		}
		select {
		case <-ctx.Done():
			return view, ctx.Err()
		case <-time.After(w.pollInterval()):
		}
	}
}
