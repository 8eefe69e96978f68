package operate

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"muster/internal/base/code"
	"muster/internal/operate/status"
	"muster/internal/plan"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/health"
)

// healthRequirements returns the components that must work in a healthy cluster of this spec.
func (c *Cluster) healthRequirements() health.CheckOptions {
	k, cni := c.Spec.Kubernetes, c.Spec.CNI
	cluster, _ := k.Patches.Get("ClusterConfiguration")
	init, _ := k.Patches.Get("InitConfiguration")
	skipped, _ := init.Below("skipPhases").V.([]any)
	addons := plan.EnabledKubeadmAddons(cluster.V, skipped)
	w := health.CheckOptions{DNS: slices.Contains(addons, "dns"), LogQuery: c.ServesJournals()}
	switch {
	case cni.UsesFlannel():
		w.Daemons = []string{"kube-flannel-ds"}
		if slices.Contains(addons, "proxy") && k.Proxy.Mode.V != "none" { // Cilium and Calico can replace kube-proxy at any time
			w.Daemons = append(w.Daemons, "kube-proxy")
		}
	case cni.Cilium.Known():
		w.Daemons = []string{"cilium"}
	case cni.Calico.Known():
		w.Daemons = []string{"calico-node"}
	}
	if parts := k.Networking.PodSubnet.V.Parts(); cni.UsesNodeNetworks() && len(parts) > 0 {
		w.PodSubnet, _ = netip.ParsePrefix(parts[0]) // spec validation has checked the syntax
	}
	if k.VirtualIP.Set {
		w.VirtualIP = k.VirtualIP.V.String()
	}
	return w
}

// runHealthChecks runs the cluster health check on all control planes in parallel.
func (c *Cluster) runHealthChecks(ctx context.Context, wanted health.CheckOptions) status.CheckResults {
	ctx, cancel := context.WithTimeout(ctx, health.CheckTimeout+3*time.Second)
	defer cancel()
	reports := make([]health.Report, len(c.clients))
	failures := make([]error, len(c.clients))
	c.queryAll(func(i int, p controlPlaneClient) {
		reports[i], failures[i] = p.Check(ctx, wanted)
	})
	checks := status.CheckResults{Failures: map[string]error{}}
	for i, p := range c.clients {
		switch {
		case failures[i] == nil:
			fillMissingCodes(reports[i].Local)
			fillMissingCodes(reports[i].Cluster)
			formatCommandsInFindings(&reports[i], c.options.Hints)
			checks.Reports = append(checks.Reports, reports[i])
		case rendezvous.IsUnknownCall(failures[i]):
			checks.OutdatedControlPlanes = append(checks.OutdatedControlPlanes, p.String())
		default:
			checks.Failures[p.String()] = failures[i]
		}
	}
	return checks
}

// fillMissingCodes gives a code to each finding of a rendezvous that is too old to send codes.
func fillMissingCodes(findings []health.Finding) {
	for i := range findings {
		findings[i].Code = cmp.Or(findings[i].Code, code.RendezvousOutdated)
	}
}

// Findings runs the health checks, and returns the merged findings. It returns an error unless a control plane could
// read all the objects that the checks need.
func (c *Cluster) Findings(ctx context.Context) ([]health.Finding, error) {
	checks := c.runHealthChecks(ctx, c.healthRequirements())
	findings := health.Merge(checks.Reports)
	for _, f := range findings {
		if f.About == health.AboutReadError {
			return findings, errors.New(f.Text)
		}
	}
	return findings, checks.ReadError()
}

// Overview returns the first health overview that a control plane provides, or nil.
func (c *Cluster) Overview(ctx context.Context) *health.Overview {
	for _, r := range c.runHealthChecks(ctx, health.CheckOptions{OnlyOverview: true}).Reports {
		if r.Overview != nil {
			return r.Overview
		}
	}
	return nil
}

// ProblemsAfterRestore gives a restored cluster a minute to become healthy, and returns a line for each remaining
// problem. It does not wait for dead nodes, which may have been lost together with the control planes.
func (c *Cluster) ProblemsAfterRestore(ctx context.Context) []string {
	mayPass := func(f health.Finding) bool {
		return f.Level == health.SeverityStarting || (f.Level == health.SeverityBroken && f.About != health.AboutNode)
	}
	findings, err := c.Findings(ctx)
	for end := time.Now().Add(30 * PollInterval); slices.ContainsFunc(findings, mayPass) && time.Now().Before(end); {
		time.Sleep(PollInterval)
		findings, err = c.Findings(ctx)
	}
	var problems []status.Problem
	if err != nil && len(findings) == 0 {
		problems = append(problems, status.Problem{Code: code.HealthUnknown, Text: "cannot check the cluster's health: " + err.Error()})
	}
	for _, f := range findings {
		if f.Level != health.SeverityNote {
			problems = append(problems, status.Problem{Machine: f.Machine, Code: f.Code, Text: f.Text})
		}
	}
	return status.FormatProblems(problems)
}
