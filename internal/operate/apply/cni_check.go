package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/probe"
	"muster/internal/operate/session"
	"muster/internal/rendezvous/health"
)

func isCNIAddon(a addon) bool { return a.isCNI }

func (s *clusterState) changesCNI() bool { return slices.ContainsFunc(s.addons, isCNIAddon) }

// needsNetworkTest reports whether the run tests the pod network. It is true if the run changes the CNI plugin. It is
// also true while an earlier CNI change has not passed its test, so that repeating the command does not accept that
// change.
func (s *clusterState) needsNetworkTest() bool {
	return s.changesCNI() || (s.record.NetworkTest != nil && s.hasAllControlPlanes())
}

func (d *planDraft) planNetworkTest() {
	switch {
	case d.changesCNI():
		d.plan.Changes.Add("", "test the pod network before and after the CNI plugin changes")
		d.plan.Warnings.Add(code.CNIChangeUntested, "",
			"the CNI change reaches all nodes before it is tested, and is not rolled back automatically")
	case !d.needsNetworkTest():
	case slices.Contains(d.Keep, d.record.NetworkTest.Addon):
		d.record.NetworkTest = nil
		d.plan.Changes.Add("", "accept the last CNI change, although it has not passed its test")
	default:
		d.plan.Changes.Add("", "test the pod network, because the last CNI change has not passed its test")
	}
}

// installAddonsAndTestNetwork installs the add-ons. If the CNI plugin changes, it tests the pod network with real
// traffic before and after the change.
func (c *addonExecutor) installAddonsAndTestNetwork(ctx context.Context) error {
	if !c.needsNetworkTest() {
		return c.installAddons(ctx)
	}
	if err := c.testNetworkBefore(ctx); err != nil {
		return fmt.Errorf("the CNI plugin is not changed, because the pod network cannot be tested: %w", err)
	}
	if err := c.rollOutCNI(ctx); err != nil {
		if errors.As(err, new(cniFailure)) {
			return fmt.Errorf("%w\n  the pod network has not been tested since the CNI change\n  %s", err, c.cniRollbackAdvice())
		}
		return fmt.Errorf("%w\n  the pod network has not been tested since the CNI change; the next run tests it", err)
	}
	if err := c.testNetworkAfter(ctx); err != nil {
		return fmt.Errorf("%w\n  %s\n  to accept the change as it is, run:\n    %s", err, c.cniRollbackAdvice(),
			c.Hints.Command("apply", "-keep", c.record.NetworkTest.Addon))
	}
	c.record.NetworkTest = nil
	return c.record.Save(ctx, c.API)
}

func (c *addonExecutor) cniRollbackAdvice() string {
	return "to roll back, restore the previous cni settings in the spec and its files, then run:\n    " + c.Hints.Command("apply")
}

// cniFailure wraps an error that comes from the CNI plugin's add-on or pods.
type cniFailure struct{ error }

func (f cniFailure) Unwrap() error { return f.error }

// markIfCNIFailure wraps err in a cniFailure if the CNI plugin is among the failed add-ons.
func markIfCNIFailure(err error, failed ...addon) error {
	if err != nil && slices.ContainsFunc(failed, isCNIAddon) {
		return cniFailure{err}
	}
	return err
}

// testNetworkBefore records which network checks pass before the CNI change. It keeps the baseline of an earlier run,
// because that run's change may have broken the network.
func (c *addonExecutor) testNetworkBefore(ctx context.Context) error {
	if c.record.NetworkTest != nil {
		return nil
	}
	if err := c.controlPlane.AwaitReconnects(ctx); err != nil {
		return err
	}
	c.Progressf("  testing the pod network before the change")
	result, err := c.probePodNetwork(ctx)
	if err != nil {
		return err
	}
	c.printProbeWarnings(result)
	c.requireNetworkTest(result)
	return c.record.Save(ctx, c.API)
}

// requireNetworkTest stores a NetworkTest in the cluster's record. Every run then tests the pod network, until the
// checks that passed before the CNI change pass again.
func (s *clusterState) requireNetworkTest(before probe.Result) {
	if s.record.NetworkTest != nil || !s.changesCNI() {
		return
	}
	test := &change.NetworkTest{Addon: pick.Where(s.addons, isCNIAddon)[0].name, Excused: map[string][]string{}}
	for _, n := range s.allNodes {
		if missing := pick.Without(probe.AllChecks, before.Passed[n.Name]); len(missing) > 0 {
			test.Excused[n.Name] = missing
		}
	}
	s.record.NetworkTest = test
}

func (c *addonExecutor) rollOutCNI(ctx context.Context) error {
	before, err := kubeapi.List[kubeapi.DaemonSet](ctx, c.API, kubeapi.DaemonSetsPath)
	if err != nil {
		return err
	}
	if len(c.addons) > 0 {
		if err := c.installAddons(ctx); err != nil {
			return err
		}
	}
	if c.Spec.Cluster.Spec.CNI.Calico.Known() {
		return markIfCNIFailure(c.awaitCalico(ctx), c.wantedAddons...)
	}
	after, err := kubeapi.List[kubeapi.DaemonSet](ctx, c.API, kubeapi.DaemonSetsPath)
	if err != nil {
		return err
	}
	isCilium := c.Spec.Cluster.Spec.CNI.Cilium.Known()
	hasRestarted := func(d kubeapi.DaemonSet) bool {
		isUnchanged := slices.ContainsFunc(before, func(old kubeapi.DaemonSet) bool { return old.Metadata == d.Metadata })
		return !isUnchanged && d.Spec.UpdateStrategy.Type != "OnDelete" && (!isCilium || d.Metadata.Name == "cilium")
	}
	if c.changesCNI() && !slices.ContainsFunc(after, hasRestarted) {
		c.Warnf(code.AddonRestartRequired, "",
			"the CNI plugin's pods did not restart, so settings that they read only at startup are not tested\n"+
				"restart its DaemonSet with kubectl rollout restart, then run:\n  %s", c.Hints.Command("status", "-check", "-pods"))
	}
	return nil
}

// testNetworkAfter retries the network test until the timeout, because routes take a while to reach all nodes.
func (c *addonExecutor) testNetworkAfter(ctx context.Context) error {
	c.Progressf("  testing the pod network after the change")
	var result probe.Result
	err := c.Await(ctx, c.Timeout, func() (err error) {
		result, err = c.probePodNetwork(ctx)
		if err != nil {
			return fmt.Errorf("the pod network cannot be tested: %w", err)
		}
		return checkNetworkRegressions(result, c.record.NetworkTest.Excused)
	})
	if err != nil {
		return err
	}
	c.printProbeWarnings(result)
	for _, check := range probe.AllChecks {
		if len(c.Nodes()) == 1 && (check == probe.CheckPodTraffic || check == probe.CheckLargePackets) {
			continue
		}
		passed := pick.Where(c.Nodes(), func(n *session.Node) bool { return slices.Contains(result.Passed[n.Name], check) })
		c.Progressf("  %s: passed on %d of %d nodes", check, len(passed), len(c.Nodes()))
	}
	return nil
}

func checkNetworkRegressions(result probe.Result, excused map[string][]string) error {
	var lines session.PlanLines
	for _, f := range result.Findings {
		if f.Level == health.SeverityBroken && slices.Contains(probe.AllChecks, f.About) && !slices.Contains(excused[f.Machine], f.About) {
			symptom, _, _ := strings.Cut(f.Text, "; ") // drop the advice, which assumes that only one node is affected
			lines.Add(f.Code, f.Machine, "("+symptom+")")
		}
	}
	if len(lines) == 0 {
		return nil
	}
	return errors.New("the CNI change broke the pod network on " + lines.AsError().Error())
}

func (c *addonExecutor) printProbeWarnings(result probe.Result) {
	for _, f := range result.Findings {
		c.Warnf(f.Code, f.Machine, "%s", f.Text)
	}
}

// probePodNetwork tests the pod network with real traffic. A node that is not Ready counts as a failure, because a
// broken CNI plugin can make a node NotReady.
func (c *addonExecutor) probePodNetwork(ctx context.Context) (probe.Result, error) {
	if err := session.InParallel(c.RefreshNode)(ctx, c.Nodes()); err != nil {
		return probe.Result{}, err
	}
	ready := pick.Where(c.Nodes(), (*session.Node).IsInService)
	result, err := probe.TestNodes(ctx, c.Session, ready)
	for _, n := range pick.Without(c.Nodes(), ready) {
		result.Findings = append(result.Findings,
			health.Finding{Code: code.NodeNotReady, Level: health.SeverityBroken, Machine: n.Name, About: probe.CheckPodStart,
				Text: "the node is NotReady"})
	}
	return result, err
}
