package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/base/shell"
	"muster/internal/base/terminal"
	"muster/internal/decode"
	"muster/internal/generate/redact"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
)

// proxyModePhases returns the phases in which kube-proxy switches its mode: one before the machines' jobs, and one
// after them.
//
// The firewall rules for ipvs work in every mode, but the rules for other modes block LoadBalancer addresses under
// ipvs. A machine therefore gets the ipvs rules before kube-proxy switches to ipvs, and loses them after kube-proxy
// has switched away.
//
// A machine at which an earlier run stopped does not wait for the other machines' rules. A broken machine does not
// even wait for its own rules, because its kube-proxy may be the reason that it fails its health checks.
func (s *phaseSchedule) proxyModePhases() (early, late []session.Phase) {
	needsRules := slices.ContainsFunc(s.machines, (*comparedMachine).GainsIPVS)
	moving := pick.Where(s.machines, func(m *comparedMachine) bool { return m.switchesProxyMode })
	waiting := pick.Where(moving, func(m *comparedMachine) bool {
		if m.GainsIPVS() {
			return rolling.BrokenReason(m.Node) == ""
		}
		return needsRules && !rolling.HasUnfinishedChange(m.Node)
	})
	phase := func(machines []*comparedMachine) []session.Phase {
		all := s.batcher.SplitIntoBatches(machines, everyMachine, false)
		mover := &proxyModeSwitcher{&addonExecutor{s.planExecutor}}
		return []session.Phase{session.NewPhase("kube-proxy's mode", len(all) > 0, s.batcher.ForEachBatch(all, mover.switchBatch))}
	}
	return phase(pick.Without(moving, waiting)), phase(waiting)
}

// proxyModeSwitcher restarts kube-proxy in a different mode. kube-proxy itself removes the old mode's rules.
type proxyModeSwitcher struct{ *addonExecutor }

func (c *proxyModeSwitcher) switchBatch(ctx context.Context, batch []*comparedMachine) error {
	nodes := session.NodesOf(batch)
	moving := pick.Where(batch, func(m *comparedMachine) bool {
		return c.hasPendingModeSwitch(m) || c.hasPendingWork(c.proxy.kind, m) || c.checkRunningMode(ctx, m, c.proxy.next.Value) != nil
	})
	begin := func(ctx context.Context, m *comparedMachine) error {
		return c.gate.UpdateFor(m).Begin(ctx, nodes, true)
	}
	if err := session.InParallelUnlimited(begin)(ctx, moving); err != nil {
		return err
	}
	return session.InParallelUnlimited(c.switchMachine)(ctx, session.StillInCluster(moving))
}

func (c *proxyModeSwitcher) switchMachine(ctx context.Context, m *comparedMachine) error {
	err := c.configMaps.runWithNewConfig(ctx, &c.proxy, m, func() error { return c.restartAndVerify(ctx, m, c.proxy.next.Value) })
	switch {
	case err == nil:
		return c.gate.UpdateFor(m).End(ctx)
	case !errors.As(err, new(*session.JobFailure)):
		return err
	case c.proxy.pendingBeforeTrial != nil: // this was the first machine, so the ConfigMap has been rolled back
		return c.rollBackMachine(ctx, m, err)
	}
	return c.gate.UpdateFor(m).MarkBroken(ctx,
		fmt.Errorf("%w\n  the ConfigMap keeps %s mode: to move all nodes back, apply the old proxy.mode",
			err, c.nextProxyMode()))
}

func (c *proxyModeSwitcher) rollBackMachine(ctx context.Context, m *comparedMachine, failure error) error {
	if err := c.restartAndVerify(ctx, m, c.proxy.confirmed); err != nil {
		return errors.Join(failure, c.gate.UpdateFor(m).MarkBroken(ctx, err))
	}
	failure = fmt.Errorf("%w\n  it works in %s mode again", failure, c.confirmedProxyMode())
	return errors.Join(failure, c.configMaps.markWorkDone(ctx, change.WorkLeaveProxyMode(c.nextProxyMode()), m),
		c.gate.UpdateFor(m).UncordonIfHealthy(ctx, false))
}

// restartAndVerify restarts kube-proxy on a machine, and returns a JobFailure if the machine is then unhealthy.
// configuration must be the current contents of kube-proxy's ConfigMap.
func (c *proxyModeSwitcher) restartAndVerify(ctx context.Context, m *comparedMachine, configuration object) error {
	c.PrintStep(m.Node, "restart in %s mode", change.ConfiguredProxyMode(configuration))
	if err := c.replaceProxyPod(ctx, m); err != nil {
		return err
	}
	err := c.Await(ctx, c.Timeout, func() error {
		if err := c.checkRunningMode(ctx, m, configuration); err != nil {
			return err
		}
		return c.gate.UpdateFor(m).Check(ctx)
	})
	if err == nil || ctx.Err() != nil || errors.Is(err, session.ErrNodeGone) {
		return err
	}
	return &session.JobFailure{Step: "kube-proxy", ConfirmErr: err}
}

// checkRunningMode returns an error unless the machine's kube-proxy reports the mode in configuration. A machine
// without a kube-proxy pod passes.
func (c *proxyModeSwitcher) checkRunningMode(ctx context.Context, m *comparedMachine, configuration object) error {
	pods, err := kubeapi.List[kubeapi.Pod](ctx, c.API, proxyPodsPath(m))
	if err != nil || len(pods) == 0 {
		return err
	}
	if i := slices.IndexFunc(pods, isCrashLooping); i >= 0 {
		return session.Permanent(fmt.Errorf("kube-proxy does not keep running: %s", c.readLastLogEntry(ctx, pods[i])))
	}
	url := proxyModeURL(configuration)
	seen, err := c.Call(ctx, m.Node, c.Timeout, "proxy_mode "+shell.Quote(url), nil)
	if err != nil {
		return err
	}
	switch has, wants := seen.Trimmed("proxy_mode"), change.ConfiguredProxyMode(configuration); {
	case !slices.Contains(change.ProxyModes, has):
		return fmt.Errorf("kube-proxy does not tell its mode at %s", url)
	case has != wants:
		return fmt.Errorf("kube-proxy runs in %s mode, although its ConfigMap has %s", has, wants)
	}
	return nil
}

// lastLogEntryPattern matches the last entry of a klog log. klog indents the continuation lines of an entry.
var lastLogEntryPattern = regexp.MustCompile(`.*(\n[ \t].*)*$`)

// readLastLogEntry returns the last entry of a pod's log for an error message, because the rollback deletes the pod
// and its log.
func (c *proxyModeSwitcher) readLastLogEntry(ctx context.Context, pod kubeapi.Pod) string {
	var text []byte
	if err := c.API.Get(ctx, pod.Path()+"/log?tailLines=20&limitBytes=20000", &text); err != nil {
		return "its log cannot be read: " + err.Error()
	}
	entry := redact.Text(lastLogEntryPattern.FindString(strings.TrimSpace(string(text))))
	return terminal.Masked(strings.Join(strings.Fields(entry), " "))
}

// proxyModeURL returns the URL at which a machine can query the mode of its local kube-proxy. metricsBindAddress may
// lack the port.
func proxyModeURL(configuration object) string {
	settings := decode.Free{V: configuration}
	host, port, err := net.SplitHostPort(settings.Text("metricsBindAddress"))
	if err != nil {
		host = settings.Text("metricsBindAddress")
	}
	if bound := net.ParseIP(settings.Text("bindAddress")); host == "" && bound != nil && bound.To4() == nil {
		host = "::1"
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	return "http://" + net.JoinHostPort(host, cmp.Or(port, "10249")) + "/proxyMode"
}
