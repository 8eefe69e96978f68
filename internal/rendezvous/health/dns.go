package health

import (
	"context"
	"slices"
	"time"

	"muster/internal/base/code"
	"muster/internal/rendezvous/coredns"
)

const (
	// dnsStartupGracePeriod is how long a new cluster may have no DNS while a CoreDNS pod is starting.
	dnsStartupGracePeriod = 15 * time.Minute
	// dnsSpreadGracePeriod is how long after a node becomes Ready all CoreDNS pods may still share one node.
	dnsSpreadGracePeriod = 2 * time.Minute
)

// hasReadyEndpoint reports whether a Service has a Ready pod. It ignores pods on dead nodes, because their status is
// stale.
func (c *clusterChecker) hasReadyEndpoint(e endpoints) bool {
	for _, subset := range e.Subsets {
		for _, address := range subset.Addresses {
			if address.NodeName == "" || c.alive[address.NodeName] {
				return true
			}
		}
	}
	return false
}

func (c *clusterChecker) checkDNS() {
	pods := slices.DeleteFunc(slices.Clone(c.systemPods),
		func(p pod) bool { return p.Metadata.Labels["k8s-app"] != "kube-dns" || p.isTerminated() })
	switch {
	case c.hasReadyEndpoint(c.dns):
	case !c.options.DNS && c.dns.Metadata.Name == "":
		c.add(code.NotTested, SeverityNote, "", "DNS", "its DNS is not checked, because it has no Service kube-dns")
	case !c.isOlderThan(c.dns.Metadata.CreationTimestamp, dnsStartupGracePeriod) && slices.ContainsFunc(pods, c.isStarting):
		c.add(code.DNSStarting, SeverityStarting, "", "DNS", "its DNS is still starting")
	default:
		c.add(code.DNSUnavailable, SeverityBroken, "", "DNS",
			"no pod of CoreDNS serves, so pods resolve no names; see kubectl -n kube-system get "+
				"deployments,services,pods -l k8s-app=kube-dns")
	}
}

func (c *clusterChecker) checkDNSSpread(ctx context.Context) error {
	isNew := func(n node) bool { return !c.isOlderThan(n.readySince(), dnsSpreadGracePeriod) }
	if !c.hasReadyEndpoint(c.dns) || slices.ContainsFunc(c.nodes.Items, isNew) {
		return nil
	}
	placement, err := coredns.InspectPlacement(ctx, func(ctx context.Context, path string, into any) error {
		return c.api.get(ctx, path, plainJSON, into)
	})
	if p := placement.Movable; p != nil {
		c.add(code.DNSSingleNode, SeverityRisk, p.Spec.NodeName, "DNS", "it has all pods of CoreDNS, so names fail if it is lost; run "+
			"kubectl -n kube-system delete pod %s, or `gen apply`", p.Metadata.Name)
	}
	return err
}
