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

// proxyMoves returns the phases in which kube-proxy changes its mode: one before the machines' jobs, and one after them.
//
// The firewall rules for ipvs suit every mode, but the others block LoadBalancer addresses under ipvs. So a machine gets
// these rules before kube-proxy enters ipvs, and loses them after it has left. A machine at which an earlier run has
// stopped does not wait for the others' rules, and a broken one not even for its own, because its kube-proxy may be what
// keeps it from passing the gate.
func (s *schedule) proxyMoves() (early, late []session.Phase) {
	needsRules := slices.ContainsFunc(s.machines, (*machine).GainsIPVS)
	moving := pick.Where(s.machines, func(m *machine) bool { return m.movesProxy })
	waiting := pick.Where(moving, func(m *machine) bool {
		if m.GainsIPVS() {
			return rolling.BrokenReason(m.Node) == ""
		}
		return needsRules && !rolling.HasUnfinishedChange(m.Node)
	})
	phase := func(machines []*machine) []session.Phase {
		all := s.batcher.SplitIntoBatches(machines, always, false)
		mover := &proxyMover{&addonChanger{s.changer}}
		return []session.Phase{session.NewPhase("kube-proxy's mode", len(all) > 0, s.batcher.ForEachBatch(all, mover.moveBatch))}
	}
	return phase(pick.Without(moving, waiting)), phase(waiting)
}

// proxyMover restarts kube-proxy in another mode. kube-proxy itself removes the old mode's rules.
type proxyMover struct{ *addonChanger }

func (c *proxyMover) moveBatch(ctx context.Context, batch []*machine) error {
	nodes := session.NodesOf(batch)
	moving := pick.Where(batch, func(m *machine) bool {
		return c.awaitsProxyMode(m) || c.awaits(c.proxy.kind, m) || c.runsWith(ctx, m, c.proxy.next.Value) != nil
	})
	begin := func(ctx context.Context, m *machine) error { return c.gate.At(m).Begin(ctx, nodes, true) }
	if err := session.InParallelUnlimited(begin)(ctx, moving); err != nil {
		return err
	}
	return session.InParallelUnlimited(c.move)(ctx, session.StillInCluster(moving))
}

func (c *proxyMover) move(ctx context.Context, m *machine) error {
	err := c.store.withConfiguration(ctx, &c.proxy, m, func() error { return c.restartWith(ctx, m, c.proxy.next.Value) })
	switch {
	case err == nil:
		return c.gate.At(m).End(ctx)
	case !errors.As(err, new(*session.JobFailure)):
		return err
	case c.proxy.awaitedBefore != nil: // it was the trial
		return c.moveBack(ctx, m, err)
	}
	return c.gate.At(m).MarkBroken(ctx, fmt.Errorf("%w\n  the ConfigMap keeps %s mode: to move all nodes back, apply the old proxy.mode",
		err, c.proxyMode()))
}

func (c *proxyMover) moveBack(ctx context.Context, m *machine, failure error) error {
	if err := c.restartWith(ctx, m, c.proxy.proven); err != nil {
		return errors.Join(failure, c.gate.At(m).MarkBroken(ctx, err))
	}
	failure = fmt.Errorf("%w\n  it works in %s mode again", failure, c.provenProxyMode())
	return errors.Join(failure, c.store.noteDone(ctx, change.LeaveMode(c.proxyMode()), m), c.gate.At(m).UncordonIfHealthy(ctx, false))
}

// restartWith gets the configuration that the ConfigMap has. It returns a JobFailure if the machine does not work with it.
func (c *proxyMover) restartWith(ctx context.Context, m *machine, configuration object) error {
	c.PrintStep(m.Node, "restart in %s mode", change.ProxyModeIn(configuration))
	if err := c.replaceProxy(ctx, m); err != nil {
		return err
	}
	err := c.Await(ctx, c.Timeout, func() error {
		if err := c.runsWith(ctx, m, configuration); err != nil {
			return err
		}
		return c.gate.At(m).Check(ctx)
	})
	if err == nil || ctx.Err() != nil || errors.Is(err, session.ErrNodeGone) {
		return err
	}
	return &session.JobFailure{Step: "kube-proxy", Objection: err}
}

// runsWith fails if the machine has a kube-proxy that does not answer with a configuration's mode.
func (c *proxyMover) runsWith(ctx context.Context, m *machine, configuration object) error {
	pods, err := kubeapi.List[kubeapi.Pod](ctx, c.API, proxyPodsOn(m))
	if err != nil || len(pods) == 0 {
		return err
	}
	if i := slices.IndexFunc(pods, keepsCrashing); i >= 0 {
		return session.Permanent(fmt.Errorf("kube-proxy does not keep running: %s", c.lastWords(ctx, pods[i])))
	}
	url := proxyModeURL(configuration)
	seen, err := c.Call(ctx, m.Node, c.Timeout, "proxy_mode "+shell.Quote(url), nil)
	if err != nil {
		return err
	}
	switch has, wants := seen.Trimmed("proxy_mode"), change.ProxyModeIn(configuration); {
	case !slices.Contains(change.ProxyModes, has):
		return fmt.Errorf("kube-proxy does not tell its mode at %s", url)
	case has != wants:
		return fmt.Errorf("kube-proxy runs in %s mode, although its ConfigMap has %s", has, wants)
	}
	return nil
}

// lastEntry matches the end of a log of klog, which indents the further lines of an entry.
var lastEntry = regexp.MustCompile(`.*(\n[ \t].*)*$`)

// lastWords returns the last entry of a pod's log, which the way back deletes.
func (c *proxyMover) lastWords(ctx context.Context, pod kubeapi.Pod) string {
	var text []byte
	if err := c.API.Get(ctx, pod.Path()+"/log?tailLines=20&limitBytes=20000", &text); err != nil {
		return "its log cannot be read: " + err.Error()
	}
	entry := redact.Text(lastEntry.FindString(strings.TrimSpace(string(text))))
	return terminal.Masked(strings.Join(strings.Fields(entry), " "))
}

// proxyModeURL returns where a machine asks its own kube-proxy. metricsBindAddress may lack the port.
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
