package apply

import (
	"context"
	"errors"
	"slices"

	"muster/internal/base/shell"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/apply/kubeapi"
	"muster/templates"
)

// mayCutPods reports whether a machine's visit changes something that its pods' traffic can depend on.
func (m *machine) mayCutPods() bool {
	return m.restartsRuntime() || m.patches || m.reboots || slices.ContainsFunc(m.At(change.OnMachine), func(d change.Difference) bool {
		return d.Effect != change.Files && slices.Contains(d.Steps, templates.StepConfirm)
	})
}

// errFull says that there is no room for a pod that tries the pod network. No other pod is evicted for it.
var errFull = final{errors.New("the node has maxPods pods")}

// choosePeers gives the machines of a batch other nodes to try the pod network with, and each one its own if there are
// enough.
func (r *run) choosePeers(batch []*machine) {
	r.peers = nil
	for _, other := range r.all {
		if !other.gone && other.node.Ready() && !slices.Contains(batch, other) {
			r.peers = append(r.peers, other.name)
		}
	}
	for i, m := range batch {
		m.firstPeer = i % max(1, len(r.peers))
	}
}

// notePodNetwork adds to the baseline what a new pod on the machine can do now, unless it has that already.
func (r *run) notePodNetwork(ctx context.Context, m *machine) {
	peers := slices.Concat(r.peers[m.firstPeer:], r.peers[:m.firstPeer])
	if !slices.Contains(peers, m.before.Peer) {
		m.before.Peer = ""
	}
	if m.before.PodNetwork {
		return
	}
	if len(peers) == 0 {
		peers = []string{""}
	}
	for _, peer := range peers[:min(len(peers), 2)] {
		seen, err := r.tryPodNetwork(ctx, m, peer)
		if err != nil {
			r.say("  %s: its pod network is not checked: %v", m.name, err)
			return
		}
		m.before.PodNetwork = true
		m.before.Service = seen.Word("service") == "reached"
		if seen.Word("peer") == "reached" {
			m.before.Peer = peer
			break
		}
	}
	if !m.before.Service {
		r.say("  %s: traffic to Services is not checked, because a new pod does not reach the Service kubernetes now", m.name)
	}
	if m.before.Peer == "" && peers[0] != "" {
		r.say("  %s: traffic to other nodes is not checked, because a new pod reaches no pod there now", m.name)
	}
}

// hasItsPodNetwork demands that a new pod can do what it could before the change.
func (r *run) hasItsPodNetwork(ctx context.Context, m *machine) error {
	if !m.before.PodNetwork {
		return nil
	}
	seen, err := r.tryPodNetwork(ctx, m, m.before.Peer)
	switch {
	case errors.Is(err, errFull):
		r.say("  %s: its pod network is not checked: %v", m.name, err)
	case err != nil:
		return err
	case m.before.Service && seen.Word("service") != "reached":
		return m.lost("a new pod no longer reaches the Service kubernetes")
	case m.before.Peer != "" && seen.Word("peer") != "reached":
		return m.lost("a new pod no longer reaches a pod on " + m.before.Peer)
	}
	return nil
}

// tryPodNetwork starts a pod with an IP address of its own, which calls the Service kubernetes and a pod on the peer.
func (r *run) tryPodNetwork(ctx context.Context, m *machine, peer string) (_ change.Observed, err error) {
	pod, err := r.startPod(ctx, m, true)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, r.dropPod(ctx, pod)) }()
	if peer == "" {
		return r.exec(ctx, pod, "pod_network", nil)
	}
	other, err := r.startPeer(ctx, peer)
	if err != nil {
		r.say("  %s: %v", peer, err)
		return r.exec(ctx, pod, "pod_network", nil)
	}
	defer func() { err = errors.Join(err, r.dropPod(ctx, other)) }()
	var target kubeapi.Pod
	if err := r.api.Get(ctx, other, &target); err != nil {
		return nil, err
	}
	return r.exec(ctx, pod, "pod_network "+shell.Quote(target.Status.PodIP), nil)
}

// startPeer reads the Node itself, because another goroutine may be reading that machine.
func (r *run) startPeer(ctx context.Context, name string) (string, error) {
	peer := &machine{name: name}
	if err := r.api.Get(ctx, peer.path(), &peer.node); err != nil {
		return "", err
	}
	peer.kubelet = versionIn(peer.node.Status.NodeInfo.KubeletVersion)
	return r.startPod(ctx, peer, true)
}
