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

// statusQueryTimeout is how long a control plane may take for one answer. It is longer than a connection to a dead machine
// and the control plane's own wait for etcd, and shorter than the wait of a store without a quorum.
const statusQueryTimeout = 8 * time.Second

// ExpectedStatus returns what the spec says that the cluster should be.
func (c *Cluster) ExpectedStatus() status.ExpectedCluster {
	e := status.ExpectedCluster{Nodes: c.nodeNames(), ControlPlanes: c.controlPlaneNames(), Version: c.Spec.Kubernetes.Version.V,
		Now: c.options.Now()}
	var accepting problem.List
	c.ApplyAcceptList(&accepting)
	_, e.AllowsUnsupportedVersion = accepting.Accepted(c.Spec.Kubernetes.Version.At.Path)
	for _, p := range c.Spec.Pools.Items {
		e.Pools = append(e.Pools, status.ExpectedPool{Name: p.Name.V, JoinUntil: p.JoinUntil.V.Parsed})
	}
	e.VirtualIP = c.healthRequirements().VirtualIP
	for _, t := range c.Targets() {
		if plan.WritesRecordAtFirstBoot(c.Cluster, t) {
			e.TargetsWithDigest = append(e.TargetsWithDigest, t.Name.V)
		}
	}
	return e
}

// ReadStatusWithChecks returns the view of Look or Survey, with what the control planes' check has found meanwhile.
func (c *Cluster) ReadStatusWithChecks(ctx context.Context, readView func(context.Context) status.ClusterView) status.ClusterView {
	checks := make(chan status.CheckResults)
	go func() {
		defer panics.Catch()
		wanted := c.healthRequirements()
		wanted.Workloads = true
		checks <- c.runHealthChecks(ctx, wanted)
	}()
	view := readView(ctx)
	view.Checks = <-checks
	return view
}

// ReadStatusInParallel is Look within seconds: it asks all control planes for everything at the same time.
func (c *Cluster) ReadStatusInParallel(ctx context.Context) status.ClusterView {
	ctx, cancel := context.WithTimeout(ctx, statusQueryTimeout)
	defer cancel()
	reports := make([]rendezvous.StatusReport, len(c.clients))
	failures := make([]error, len(c.clients))
	var asking sync.WaitGroup
	for i, p := range c.clients {
		asking.Go(func() {
			defer panics.Catch()
			reports[i], failures[i] = p.Status(ctx)
		})
	}
	answers := c.queryAllHealth(ctx)
	asking.Wait()
	best := 0
	storeProblems := map[string]string{}
	for i, p := range c.clients {
		var refusal *rendezvous.Error
		switch {
		case errors.As(failures[i], &refusal):
			storeProblems[p.String()] = refusal.Message
		case reports[i].Trouble != "":
			storeProblems[p.String()] = reports[i].Trouble
		}
		if failures[i] == nil && (failures[best] != nil || reports[best].Trouble != "") {
			best = i
		}
	}
	view := c.buildStatusView(reports[best], failures[best], answers)
	view.StoreProblems = storeProblems
	return view
}

// AddNodeMetadata asks for the labels and annotations of the Nodes. Control planes of an earlier release know none.
func (c *Cluster) AddNodeMetadata(ctx context.Context, view *status.ClusterView) error {
	ctx, cancel := context.WithTimeout(ctx, statusQueryTimeout)
	defer cancel()
	var failure error
	for _, p := range c.clients {
		name := p.certificateName.Load()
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
