package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"muster/internal/base/pick"
	"muster/internal/base/shell"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// peersOutsideBatch returns other nodes to try the pod network with. Each machine of a batch begins with its own, if there
// are enough.
func (v *NodeUpdate) peersOutsideBatch(batch session.Nodes) (peers []string) {
	for _, other := range pick.Without(v.Nodes(), batch) {
		if other.Object.IsReady() && BrokenReason(other) == "" {
			peers = append(peers, other.Name)
		}
	}
	first := slices.Index(batch, v.node) % max(1, len(peers))
	return slices.Concat(peers[first:], peers[:first])
}

// recordPodNetwork adds to the baseline what a new pod on the machine can do now, unless it has that already. A node
// without room for the pod is tested in CompleteBaseline, because a drain makes room.
func (v *NodeUpdate) recordPodNetwork(ctx context.Context) error {
	if v.baseline.PodNetwork {
		return nil
	}
	return v.Await(ctx, v.Timeout, func() error {
		seen, err := v.testPodNetwork(ctx)
		switch {
		case errors.Is(err, session.ErrNodeGone):
			return err
		case errors.Is(err, session.ErrNodeFull) && !v.wasFull:
			v.wasFull = true
		case errors.Is(err, session.ErrPodDoesNotStart): // the change may be the fix
			v.Progressf("  %s: its pod network does not work before the change: %v", v.node.Name, err)
		case err != nil:
			return v.ReportInconclusive(session.CheckPodNetwork, err)
		default:
			return v.recordNetworkResult(seen)
		}
		return nil
	})
}

func (v *NodeUpdate) recordNetworkResult(seen networkTestResult) error {
	if seen.untested != nil {
		if err := v.ReportInconclusive(session.CheckPodNetwork, seen.untested); err != nil {
			return err
		}
	}
	v.baseline.PodNetwork = true
	v.baseline.Service = seen.service
	v.baseline.NoDNS = seen.noDNS
	v.baseline.Peer = seen.reached
	if !v.baseline.Service {
		v.Progressf("  %s: traffic to Services is not checked, because a new pod does not reach the Service kubernetes now", v.node.Name)
	}
	if v.baseline.Peer == "" && len(v.peers) > 0 {
		v.Progressf("  %s: traffic to other nodes is not checked, because a new pod already cannot reach pods on other nodes", v.node.Name)
	}
	return nil
}

// CompleteBaseline comes after the drain, if there is one, and before the change.
func (v *NodeUpdate) CompleteBaseline(ctx context.Context) error {
	if !v.wasFull {
		return nil
	}
	if err := v.recordPodNetwork(ctx); err != nil {
		return err
	}
	return v.saveBaseline(ctx)
}

// checkPodNetwork demands that a new pod can do what it could before the change.
func (v *NodeUpdate) checkPodNetwork(ctx context.Context) error {
	if !v.baseline.PodNetwork {
		return nil
	}
	seen, err := v.testPodNetwork(ctx)
	lacksPeer := v.baseline.Peer != "" && seen.reached == ""
	switch {
	case errors.Is(err, session.ErrNodeFull):
		return v.ReportInconclusive(session.CheckPodNetwork, err)
	case err != nil:
		return err
	case v.baseline.Service && !seen.service:
		return v.regressionError("a new pod no longer reaches the Service kubernetes")
	case lacksPeer && len(seen.missed) > 0:
		return v.regressionError("a new pod no longer reaches a pod on " + seen.missed[0])
	case lacksPeer && len(v.peers) > 0:
		return v.ReportInconclusive(session.CheckPodNetwork, cmp.Or(seen.untested, errors.New("no test pod starts on another node")))
	case !v.baseline.NoDNS && seen.noDNS:
		return v.regressionError("a new pod no longer resolves names")
	}
	return nil
}

// networkTestResult is what a new pod can do.
type networkTestResult struct {
	service, noDNS bool
	// reached is the peer whose pod has answered, and missed are those whose pods have not.
	reached string
	missed  []string
	// untested says why no peer has a test pod, unless the peers' own pod networks are the cause.
	untested error
}

// peersToTry begins with the baseline's peer. The others stand in if that one is full, unhealthy or gone.
func (v *NodeUpdate) peersToTry() []string {
	const most = 3
	if v.baseline.PodNetwork && v.baseline.Peer == "" {
		return nil
	}
	first := max(0, slices.Index(v.peers, v.baseline.Peer))
	return slices.Concat(v.peers[first:], v.peers[:first])[:min(len(v.peers), most)]
}

// testPodNetwork starts a pod with an IP address of its own, which calls the Service kubernetes and a pod on a peer.
func (v *NodeUpdate) testPodNetwork(ctx context.Context) (seen networkTestResult, err error) {
	pod, err := v.StartPod(ctx, v.node, true)
	if err != nil {
		return seen, err
	}
	defer func() { err = errors.Join(err, v.DeletePod(ctx, pod)) }()
	var untested error
	for _, peer := range v.peersToTry() {
		other, err := startPeerPod(ctx, v.Session, peer)
		if errors.Is(err, session.ErrPodDoesNotStart) {
			v.Progressf("  %s: %v", peer, err)
			continue
		}
		if err != nil {
			untested = fmt.Errorf("no test pod can start on %s: %s", peer, session.WithoutAdvice(err))
			continue
		}
		err = errors.Join(v.testPeerTraffic(ctx, pod, other, &seen), v.DeletePod(ctx, other))
		if err != nil || seen.reached != "" || peer == v.baseline.Peer {
			return seen, err
		}
	}
	if len(seen.missed) > 0 {
		return seen, nil
	}
	answers, err := v.Exec(ctx, pod, "pod_network", nil)
	return networkTestResult{service: answers.Trimmed("service") == "reached", untested: untested}, err
}

func (v *NodeUpdate) testPeerTraffic(ctx context.Context, pod, other string, seen *networkTestResult) error {
	var target kubeapi.Pod
	if err := v.API.Get(ctx, other, &target); err != nil {
		return err
	}
	answers, err := v.Exec(ctx, pod, "pod_network "+shell.Quote(target.Status.PodIP), nil)
	if err != nil {
		return err
	}
	seen.service = answers.Trimmed("service") == "reached"
	if answers.Trimmed("peer") != "reached" {
		seen.missed = append(seen.missed, target.Spec.NodeName)
		return nil
	}
	seen.reached = target.Spec.NodeName
	seen.noDNS, err = isDNSBrokenOnNode(ctx, v.Session, pod, other)
	return err
}

// isDNSBrokenOnNode blames a machine only if its peer has DNS, because a drain may have left CoreDNS without a node.
func isDNSBrokenOnNode(ctx context.Context, s *session.Session, pod, peer string) (bool, error) {
	const name = "kubernetes.default"
	if resolves, err := s.CanResolve(ctx, pod, name); resolves || err != nil {
		return false, err
	}
	return s.CanResolve(ctx, peer, name)
}

// startPeerPod reads the Node itself, because another goroutine may be reading that machine.
func startPeerPod(ctx context.Context, s *session.Session, name string) (string, error) {
	var peer kubeapi.Node
	if err := s.API.Get(ctx, "/api/v1/nodes/"+name, &peer); err != nil {
		return "", err
	}
	return s.StartPod(ctx, session.NewNode(peer), true)
}
