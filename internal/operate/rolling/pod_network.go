package rolling

import (
	"context"
	"errors"
	"slices"

	"muster/internal/base/pick"
	"muster/internal/base/shell"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// peersOutside returns other nodes to try the pod network with. Each machine of a batch begins with its own, if there
// are enough.
func (v *Visit) peersOutside(batch session.Nodes) (peers []string) {
	for _, other := range pick.Without(v.Nodes(), batch) {
		if other.Object.Ready() && WhyBroken(other) == "" {
			peers = append(peers, other.Name)
		}
	}
	first := slices.Index(batch, v.node) % max(1, len(peers))
	return slices.Concat(peers[first:], peers[:first])
}

// keepPeer replaces the baseline's peer if that has gone or failed since. Without one, a machine that is cut off would pass.
func (v *Visit) keepPeer(peers []string) {
	switch {
	case len(peers) == 0:
		v.before.Peer = ""
	case v.before.Peer != "" && !slices.Contains(peers, v.before.Peer):
		v.before.Peer = peers[0]
	}
}

// notePodNetwork adds to the baseline what a new pod on the machine can do now, unless it has that already.
func (v *Visit) notePodNetwork(ctx context.Context, peers []string) {
	v.keepPeer(peers)
	if v.before.PodNetwork {
		return
	}
	if len(peers) == 0 {
		peers = []string{""}
	}
	for _, peer := range peers[:min(len(peers), 2)] {
		seen, err := TryPodNetwork(ctx, v.Session, v.node, peer)
		if err != nil {
			v.Say("  %s: its pod network is not checked: %v", v.node.Name, err)
			return
		}
		v.before.PodNetwork = true
		v.before.Service = seen.Word("service") == "reached"
		v.before.NoDNS = seen.Word("dns") == "lost"
		if seen.Word("peer") == "reached" {
			v.before.Peer = peer
			break
		}
	}
	if !v.before.Service {
		v.Say("  %s: traffic to Services is not checked, because a new pod does not reach the Service kubernetes now", v.node.Name)
	}
	if v.before.Peer == "" && peers[0] != "" {
		v.Say("  %s: traffic to other nodes is not checked, because a new pod reaches no pod there now", v.node.Name)
	}
}

// hasItsPodNetwork demands that a new pod can do what it could before the change.
func (v *Visit) hasItsPodNetwork(ctx context.Context) error {
	if !v.before.PodNetwork {
		return nil
	}
	seen, err := TryPodNetwork(ctx, v.Session, v.node, v.before.Peer)
	switch {
	case errors.Is(err, session.ErrFull):
		v.Say("  %s: its pod network is not checked: %v", v.node.Name, err)
	case err != nil:
		return err
	case v.before.Service && seen.Word("service") != "reached":
		return v.lost("a new pod no longer reaches the Service kubernetes")
	case v.before.Peer != "" && seen.Word("peer") != "reached":
		return v.lost("a new pod no longer reaches a pod on " + v.before.Peer)
	case !v.before.NoDNS && seen.Word("dns") == "lost":
		return v.lost("a new pod no longer resolves names")
	}
	return nil
}

// TryPodNetwork starts a pod with an IP address of its own, which calls the Service kubernetes and a pod on the peer.
func TryPodNetwork(ctx context.Context, s *session.Session, n *session.Node, peer string) (_ session.Answers, err error) {
	pod, err := s.StartPod(ctx, n, true)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.DropPod(ctx, pod)) }()
	if peer == "" {
		return s.Exec(ctx, pod, "pod_network", nil)
	}
	other, err := startPeer(ctx, s, peer)
	if err != nil {
		s.Say("  %s: %v", peer, err)
		return s.Exec(ctx, pod, "pod_network", nil)
	}
	defer func() { err = errors.Join(err, s.DropPod(ctx, other)) }()
	var target kubeapi.Pod
	if err := s.API.Get(ctx, other, &target); err != nil {
		return nil, err
	}
	seen, err := s.Exec(ctx, pod, "pod_network "+shell.Quote(target.Status.PodIP), nil)
	if err != nil || seen.Word("peer") != "reached" {
		return seen, err
	}
	lacks, err := lacksDNS(ctx, s, pod, other)
	if lacks {
		seen["dns"] = "lost"
	}
	return seen, err
}

// lacksDNS blames a machine only if its peer has DNS, because a drain may have left CoreDNS without a node.
func lacksDNS(ctx context.Context, s *session.Session, pod, peer string) (bool, error) {
	const name = "kubernetes.default"
	if resolves, err := s.Resolves(ctx, pod, name); resolves || err != nil {
		return false, err
	}
	return s.Resolves(ctx, peer, name)
}

// startPeer reads the Node itself, because another goroutine may be reading that machine.
func startPeer(ctx context.Context, s *session.Session, name string) (string, error) {
	var peer kubeapi.Node
	if err := s.API.Get(ctx, "/api/v1/nodes/"+name, &peer); err != nil {
		return "", err
	}
	return s.StartPod(ctx, session.NewNode(peer), true)
}
