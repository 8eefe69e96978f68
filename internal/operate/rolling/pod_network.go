package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/base/shell"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// peersOutsideBatch returns the healthy nodes outside the batch, as peers for the pod network test. The list is
// rotated, so that each machine of a batch starts with a different peer if there are enough.
func (v *NodeUpdate) peersOutsideBatch(batch session.Nodes) (peers []string) {
	for _, other := range pick.Without(v.Nodes(), batch) {
		if other.Object.IsReady() && BrokenReason(other) == "" && !other.IsUnderMaintenance() {
			peers = append(peers, other.Name)
		}
	}
	first := slices.Index(batch, v.node) % max(1, len(peers))
	return slices.Concat(peers[first:], peers[:first])
}

// recordPodNetwork tests the pod network, and adds the result to the baseline, unless the baseline already has a
// result. A node without room for the test pod is tested later, in CompleteBaseline, because a drain makes room.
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
		case errors.Is(err, session.ErrPodDoesNotStart): // not an error, because the change may fix the pod network
			v.Warnf(code.PodNetworkBroken, v.node.Name, "its pod network does not work before the change: %v", err)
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
		v.Warnf(code.NotTested, v.node.Name,
			"traffic to Services is not checked, because a new pod does not reach the Service kubernetes now")
	}
	if v.baseline.Peer == "" && len(v.peers) > 0 {
		v.Warnf(code.NotTested, v.node.Name,
			"traffic to other nodes is not checked, because a new pod already cannot reach pods on other nodes")
	}
	return nil
}

// CompleteBaseline runs the pod network test on a node that had no room for the test pod in Begin. Call it after the
// drain, if there is one, and before the change.
func (v *NodeUpdate) CompleteBaseline(ctx context.Context) error {
	if !v.wasFull {
		return nil
	}
	if err := v.recordPodNetwork(ctx); err != nil {
		return err
	}
	return v.saveBaseline(ctx)
}

// checkPodNetwork returns an error if a new pod can no longer reach a Service, a peer or DNS that worked in the
// baseline.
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

// networkTestResult is the result of one pod network test.
type networkTestResult struct {
	service, noDNS bool
	// reached is the peer whose pod has answered. missed lists the peers whose pods have not answered.
	reached string
	missed  []string
	// untested is the reason why no test pod could start on any peer. It is nil if the peers' own pod networks are
	// broken.
	untested error
}

// peersToTry returns up to three peers, starting with the peer from the baseline. The others are fallbacks in case
// that peer is full, unhealthy or gone.
func (v *NodeUpdate) peersToTry() []string {
	const most = 3
	if v.baseline.PodNetwork && v.baseline.Peer == "" {
		return nil
	}
	first := max(0, slices.Index(v.peers, v.baseline.Peer))
	return slices.Concat(v.peers[first:], v.peers[:first])[:min(len(v.peers), most)]
}

// testPodNetwork starts a pod in the pod network, and tests whether the pod reaches the Service "kubernetes" and a pod
// on a peer.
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

// isDNSBrokenOnNode reports whether DNS fails in the node's test pod, but works in the peer's pod. A failure in both
// pods is not the node's fault, because a drain may have left CoreDNS without a node.
func isDNSBrokenOnNode(ctx context.Context, s *session.Session, pod, peer string) (bool, error) {
	const name = "kubernetes.default"
	if resolves, err := s.CanResolve(ctx, pod, name); resolves || err != nil {
		return false, err
	}
	return s.CanResolve(ctx, peer, name)
}

// startPeerPod starts a test pod on a peer. It reads its own copy of the Node, because another goroutine may be using
// the shared session.Node.
func startPeerPod(ctx context.Context, s *session.Session, name string) (string, error) {
	var peer kubeapi.Node
	if err := s.API.Get(ctx, "/api/v1/nodes/"+name, &peer); err != nil {
		return "", err
	}
	return s.StartPod(ctx, session.NewNode(peer), true)
}
