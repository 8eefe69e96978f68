package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
	"muster/internal/rendezvous/coredns"
)

// maySpreadDNS reports whether the cluster has a second node and kubeadm's CoreDNS, and the run may touch that.
func (s *clusterState) maySpreadDNS() bool {
	isDNS := func(a kubeadmAddon) bool { return a.name == "coredns" && a.isKubeadms() }
	return len(s.all) > 1 && slices.ContainsFunc(s.kubeadmAddons, isDNS) && !slices.Contains(s.Keep, "coredns")
}

// checkDNS leaves CoreDNS alone in a run for some machines.
func (in *preflight) checkDNS(ctx context.Context) error {
	if !in.maySpreadDNS() || len(in.Names) > 0 {
		return nil
	}
	placement, err := coredns.InspectPlacement(ctx, in.API.Get)
	if pod := placement.Movable; pod != nil {
		in.movesDNS = true
		in.plan.Changes.Addf("", "move a pod of CoreDNS, because all are on %s", pod.Spec.NodeName)
	}
	return err
}

// spreadsDNS is also true if the run itself may gather the pods on one node, or open a second node to them.
func (s *clusterState) spreadsDNS() bool {
	shifts := func(m *machine) bool {
		return m.drains || rolling.IsCordonedByGen(m.Node) || hasStage(change.OnNode)(m)
	}
	return s.maySpreadDNS() && (s.movesDNS || s.writesKubeadmAddons() || slices.ContainsFunc(s.machines, shifts))
}

// movableDNS looks several times, because a Node keeps the taint of its cordon for a moment.
func (c *addonChanger) movableDNS(ctx context.Context) (*coredns.Pod, error) {
	for range 3 {
		placement, err := coredns.InspectPlacement(ctx, c.API.Get)
		if err != nil || placement.Spread || placement.Movable != nil {
			return placement.Movable, err
		}
		if err := kubeapi.Sleep(ctx, c.Pause); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// spreadDNS evicts one pod at most. It only warns if that does not help, because names resolve as before.
func (c *addonChanger) spreadDNS(ctx context.Context) error {
	if pod, err := c.movableDNS(ctx); pod == nil {
		return err
	}
	if err := c.plane.AwaitReconnects(ctx); err != nil {
		return err
	}
	pod, err := c.movableDNS(ctx) // another one may have become unready meanwhile
	if pod == nil {
		return err
	}
	evicted := kubeapi.Pod{Metadata: kubeapi.Metadata{Namespace: "kube-system", Name: pod.Metadata.Name, UID: pod.Metadata.UID}}
	if err := c.API.Evict(ctx, evicted, false); err != nil {
		c.Progressf("  warning: the pod %s cannot be evicted: %v; %s", evicted, err, keepDNS)
		return context.Cause(ctx)
	}
	c.Progressf("  the pod %s leaves %s", evicted, pod.Spec.NodeName)
	return c.AwaitOrWarn(ctx, c.Timeout, func() error {
		placement, err := coredns.InspectPlacement(ctx, c.API.Get)
		switch {
		case err != nil:
			return err
		case placement.Movable != nil:
			return session.Permanent(fmt.Errorf("the new pod is on %s again: free up resources on another node; %s", pod.Spec.NodeName,
				keepDNS))
		case !placement.Ready:
			return errors.New("CoreDNS is not Ready on two nodes: see kubectl -n kube-system describe pods -l k8s-app=kube-dns")
		}
		return nil
	})
}

const keepDNS = "-keep coredns leaves it on one node"
