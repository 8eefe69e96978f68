package apply

import (
	"context"
	"fmt"
	"slices"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/base/problem"
	"muster/internal/decode"
	"muster/internal/kube"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
	"muster/internal/plan"
)

// proxyMode returns the mode that kube-proxy's ConfigMap has after the run.
func (c *cluster) proxyMode() string { return change.ProxyModeIn(c.proxy.next.Value) }

// provenProxyMode returns the mode that it has now, without a trial.
func (c *cluster) provenProxyMode() string { return change.ProxyModeIn(c.proxy.proven) }

func (c *cluster) awaitsProxyMode(m *machine) bool {
	return slices.ContainsFunc(change.ProxyModes, func(mode string) bool { return c.awaits(change.LeaveMode(mode), m) })
}

// decideProxy also doubts a machine whose files are for another mode, although no record names it: it may have joined
// during a run, or people may have edited the ConfigMap.
func (p *machinePlanner) decideProxy(m *machine) {
	mode := p.proxyMode()
	isWanted := mode == change.ProxyModeIn(p.proxy.want)
	m.movesProxy = p.awaitsProxyMode(m) || (isWanted && plan.ProxyCleansUpOldMode(m.FormerProxyMode(), mode))
	restarts := p.awaitsProxyMode(m) || p.awaits(p.proxy.kind, m)
	switch {
	case m.movesProxy && restarts:
		p.plan.Changes.Addf(m.Name, "kube-proxy restarts in %s mode", mode)
	case m.movesProxy:
		p.plan.Changes.Addf(m.Name, "kube-proxy restarts, unless it runs in %s mode already", mode)
	case restarts:
		p.plan.Changes.Add(m.Name, "kube-proxy restarts")
	}
	if m.LosesIPVS() && mode == "ipvs" {
		p.plan.Refusals.Add(code.FirewallBlocksTraffic, m.Name,
			"it would lose the modules and firewall rules of ipvs while kube-proxy keeps that mode: set proxy: "+
				"{mode: ipvs} under kubernetes, or change the ConfigMap kube-proxy too, in a run with all control planes")
	}
}

// checkProxyMode looks at the DaemonSets, because people may have installed the CNI plugin themselves.
func (in *preflight) checkProxyMode(ctx context.Context) error {
	known := &checker{in.draft}
	known.checkUnfinishedMove()
	if !plan.ProxyCleansUpOldMode(in.provenProxyMode(), in.proxyMode()) {
		return nil
	}
	sets, err := kubeapi.List[kubeapi.DaemonSet](ctx, in.API, kubeapi.DaemonSetsPath)
	if err != nil {
		return err
	}
	var names []string
	for _, set := range sets {
		names = append(names, set.Metadata.Name)
	}
	if !known.refuseProxyMove(names) {
		known.checkNewProxyMode()
	}
	return nil
}

func (c *checker) refuseProxyMove(daemonSets []string) (refused bool) {
	refusals := plan.ProxyModeChange{From: c.provenProxyMode(), To: c.proxyMode(), ByDefault: !c.Spec.Cluster.NamesProxyMode(),
		Upgrades:  slices.ContainsFunc(c.comparedPlanes(), c.isBehind),
		Workloads: slices.Concat(daemonSets, c.founder().Immutable.CNI)}.Refusals()
	c.plan.Refusals.Add(code.ProxyModeUnsupported, "", refusals...)
	return len(refusals) > 0
}

// checkUnfinishedMove is about the nodes that an earlier run has left in another mode than the ConfigMap's.
func (c *checker) checkUnfinishedMove() {
	const finish = "first apply proxy: {mode: %s} to it with the cluster's version, or remove it with %s"
	planes := c.comparedPlanes()
	beginsUpgrade := len(pick.Where(planes, c.isBehind)) == len(planes)
	for _, mode := range pick.Without(change.ProxyModes, []string{c.proxyMode(), c.provenProxyMode()}) {
		for _, name := range c.awaited[change.LeaveMode(mode)] {
			runs := slices.ContainsFunc(c.readings,
				func(n *nodeState) bool { return n.Name == name && n.trouble == nil && n.Object.Ready() })
			switch {
			case c.proxyMode() != c.provenProxyMode() && !plan.ProxyCleansUpOldMode(mode, c.proxyMode()):
				c.plan.Refusals.Addf(code.ProxyModeUnsupported, name,
					"its kube-proxy may still run in %s mode, whose rules would stay: "+finish, mode,
					c.provenProxyMode(), c.Common.Hints.Command("remove", name))
			case beginsUpgrade && runs:
				c.plan.Refusals.Addf(code.ProxyModeUnsupported, name,
					"its kube-proxy may still run in %s mode, which an upgrade would change without any check: "+
						finish, mode, c.provenProxyMode(), c.Common.Hints.Command("remove", name))
			}
		}
	}
}

func (c *checker) checkNewProxyMode() {
	mode := c.proxyMode()
	c.plan.Warnings.Add(code.ProxyModeDisruption, "",
		"while kube-proxy replaces a node's rules, new connections to Services may fail there for a moment, and "+
			"open ones may break")
	for _, n := range c.readings {
		if kernel := n.Object.Status.NodeInfo.KernelVersion; mode == "nftables" && kube.TooOldForNFTables(kernel) {
			c.plan.Refusals.Addf(code.ProxyModeUnsupported, n.Name,
				"kube-proxy's nftables mode needs Linux 5.13, and it runs %s: update its kernel, or set proxy: "+
					"{mode: %s} under kubernetes", kernel, c.provenProxyMode())
		}
		if !slices.Contains(c.machines, n.machine) {
			c.plan.Warnings.Addf(code.ProxyModeDisruption, n.Name,
				"it is not in this run, and changes to %s mode without any check when its kube-proxy "+
					"starts again", mode)
		}
	}
	switch mode {
	case "nftables":
		c.warnOfNodePorts()
	case "ipvs":
		c.warnOfFirewalls()
	}
}

func (c *checker) warnOfFirewalls() {
	for _, w := range c.wanted {
		switch {
		case w.Conf.Text("FIREWALL_PORTS") != "":
			c.plan.Warnings.Add(code.FirewallBlocksTraffic, "",
				"with ipvs, firewalld lets in only those LoadBalancer Services whose ports are in firewallPorts")
		case w.Plan.Target.System.Firewall.V == "ports":
			c.plan.Warnings.Add(code.FirewallBlocksTraffic, "",
				"with ipvs, the firewall blocks LoadBalancer addresses on a machine that is not part of this run, or "+
					"that joins with an old boot config, until gen apply reaches it")
		}
	}
}

// warnOfNodePorts does not set nodePortAddresses, because a new cluster from the spec would not have it.
func (c *checker) warnOfNodePorts() {
	if c.provenProxyMode() == "iptables" && decode.Inside(c.proxy.proven, "iptables", "localhostNodePorts") != false {
		c.plan.Warnings.Add(code.NodePortsRestricted, "",
			"NodePorts stop answering at 127.0.0.1: let programs on the machines use the node's own IP address")
	}
	if chosen, _ := c.proxy.next.Value["nodePortAddresses"].([]any); len(chosen) > 0 {
		return
	}
	where := "all but each node's own IP address"
	if known := c.furtherAddresses(); len(known) > 0 {
		where += ", such as at " + problem.Names(known)
	}
	everywhere := "0.0.0.0/0"
	if c.Spec.Cluster.DualStack() {
		everywhere += `, "::/0"`
	}
	c.plan.Warnings.Addf(code.NodePortsRestricted, "",
		"NodePorts stop answering at %s; to keep them, set proxy: {mode: nftables, config: {nodePortAddresses: "+
			"[%s]}} under kubernetes", where, everywhere)
}

// furtherAddresses names those that the spec gives machines besides their own.
func (r *request) furtherAddresses() (places []string) {
	if vip := r.Spec.Cluster.Spec.Kubernetes.VirtualIP; vip.Set {
		places = append(places, fmt.Sprint("the VIP ", vip.V))
	}
	for _, w := range r.wanted {
		places = append(places, pick.Without(w.Plan.Target.FurtherAddresses(), places)...)
	}
	return places
}
