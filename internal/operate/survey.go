package operate

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"muster/internal/base/panics"
	"muster/internal/base/problem"
	"muster/internal/operate/status"
	"muster/internal/plan"
	"muster/internal/rendezvous"
)

// surveyPatience is how long a control plane may take for one answer. It is longer than a connection to a dead machine
// and the control plane's own wait for etcd, and shorter than the wait of a store without a quorum.
const surveyPatience = 8 * time.Second

// Expected returns what the spec says that the cluster should be.
func (c *Cluster) Expected() status.ExpectedCluster {
	e := status.ExpectedCluster{Nodes: c.nodeNames(), ControlPlanes: c.planeNames(), Version: c.Spec.Kubernetes.Version.V,
		Now: c.options.Now()}
	var accepting problem.List
	c.ApplyAcceptList(&accepting)
	_, e.AnyVersion = accepting.Accepted(c.Spec.Kubernetes.Version.At.Path)
	for _, p := range c.Spec.Pools.Items {
		e.Pools = append(e.Pools, status.ExpectedPool{Name: p.Name.V, JoinUntil: p.JoinUntil.V.Parsed})
	}
	e.VirtualIP = c.wanted().VirtualIP
	for _, t := range c.Targets() {
		if plan.WritesRecordAtFirstBoot(c.Cluster, t) {
			e.Digested = append(e.Digested, t.Name.V)
		}
	}
	return e
}

// Checked returns the view of Look or Survey, with what the control planes' check has found meanwhile.
func (c *Cluster) Checked(ctx context.Context, look func(context.Context) status.ClusterView) status.ClusterView {
	checks := make(chan status.CheckResults)
	go func() {
		defer panics.Catch()
		wanted := c.wanted()
		wanted.Workloads = true
		checks <- c.checkAll(ctx, wanted)
	}()
	view := look(ctx)
	view.Checks = <-checks
	return view
}

// Survey is Look within seconds: it asks all control planes for everything at the same time.
func (c *Cluster) Survey(ctx context.Context) status.ClusterView {
	ctx, cancel := context.WithTimeout(ctx, surveyPatience)
	defer cancel()
	reports := make([]rendezvous.StatusReport, len(c.planes))
	failures := make([]error, len(c.planes))
	var asking sync.WaitGroup
	for i, p := range c.planes {
		asking.Go(func() {
			defer panics.Catch()
			reports[i], failures[i] = p.Status(ctx)
		})
	}
	answers := c.askAll(ctx)
	asking.Wait()
	best := 0
	troubles := map[string]string{}
	for i, p := range c.planes {
		var refusal *rendezvous.Error
		switch {
		case errors.As(failures[i], &refusal):
			troubles[p.String()] = refusal.Message
		case reports[i].Trouble != "":
			troubles[p.String()] = reports[i].Trouble
		}
		if failures[i] == nil && (failures[best] != nil || reports[best].Trouble != "") {
			best = i
		}
	}
	view := c.viewOf(reports[best], failures[best], answers)
	view.StoreProblems = troubles
	return view
}

// AddMarks asks for the labels and annotations of the Nodes. Control planes of an earlier release know none.
func (c *Cluster) AddMarks(ctx context.Context, view *status.ClusterView) error {
	ctx, cancel := context.WithTimeout(ctx, surveyPatience)
	defer cancel()
	var failure error
	for _, p := range c.planes {
		name := p.proven.Load()
		seesNodes := func(h rendezvous.Health) bool { return h.Node == *name && h.Ready != nil }
		if name == nil || !slices.ContainsFunc(view.ControlPlanes, seesNodes) {
			continue
		}
		marks, err := p.Marks(ctx)
		if err == nil {
			view.Marks = marks
			return nil
		}
		if !rendezvous.IsUnknownCall(err) {
			failure = cmp.Or(failure, err)
		}
	}
	return failure
}
