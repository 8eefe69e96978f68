package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"muster/internal/base/shell"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/apply/kubeapi"
)

// mayCutPods reports whether a machine's job changes something that its pods' traffic can depend on.
func (m *machine) mayCutPods() bool {
	return m.restartsRuntime() || slices.ContainsFunc(m.At(change.OnMachine), func(d change.Difference) bool {
		return d.Effect != change.Files && slices.Contains(d.Steps, "apply/confirm")
	})
}

// notePodNetwork adds to the baseline what a new pod on the machine can do now.
func (r *run) notePodNetwork(ctx context.Context, m *machine) {
	peer := ""
	if others := where(r.all, func(o *machine) bool { return o != m && !o.gone && o.node.Ready() }); len(others) > 0 {
		peer = others[0].name
	}
	seen, err := r.tryPodNetwork(ctx, m, peer)
	if err != nil {
		r.say("  %s: its pod network is not checked: %v", m.name, err)
		return
	}
	m.before.PodNetwork = true
	m.before.Service = seen.Word("service") == "reached"
	if seen.Word("peer") == "reached" {
		m.before.Peer = peer
	}
}

// hasItsPodNetwork demands that a new pod can do what it could before the change.
func (r *run) hasItsPodNetwork(ctx context.Context, m *machine) error {
	if !m.before.PodNetwork {
		return nil
	}
	seen, err := r.tryPodNetwork(ctx, m, m.before.Peer)
	switch {
	case err != nil:
		return err
	case m.before.Service && seen.Word("service") != "reached":
		return errors.New("a new pod no longer reaches the Service kubernetes")
	case seen.Word("peer") == "lost":
		return fmt.Errorf("a new pod no longer reaches a pod on %s", m.before.Peer)
	}
	return nil
}

// tryPodNetwork starts a pod with an IP address of its own, which calls the Service kubernetes and a pod on the peer.
// A peer on which no pod starts says nothing about this machine, so it is left out.
func (r *run) tryPodNetwork(ctx context.Context, m *machine, peer string) (_ change.Seen, err error) {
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
		r.say("  %s: traffic to pods on %s is not checked: %v", m.name, peer, err)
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
