package apply

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"muster/internal/kube"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/apply/kubeapi"
)

const proxyPods = system + "/pods?labelSelector=k8s-app%3Dkube-proxy"

// checkProxyGates finds gates that people have put into the ConfigMap, and with which the new kube-proxy does not
// start.
func (r *run) checkProxyGates() {
	gates, _ := r.proxy.next.Value["featureGates"].(object)
	if !r.writesKubeadmAddons() {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(gates)) {
		gate, known := r.version.Gate(name)
		if (!known && kube.HadGate(name)) || (gate.Locked && gates[name] != gate.On) {
			r.plan.Refusals.addf("", "kube-proxy %s does not start with the feature gate %s: %v, which is in its ConfigMap: remove it "+
				"with kubectl -n kube-system edit configmap kube-proxy", r.version, name, gates[name])
		}
	}
}

// withoutOld returns a configuration of kube-proxy that suits its old and its new version. It lacks the keys that
// leave, and those that come, and has the next values of feature gates.
func withoutOld(has, next object, isGates bool) object {
	both := object{}
	for key, value := range has {
		block, isBlock := value.(object)
		nextBlock, _ := next[key].(object)
		_, stays := next[key]
		switch {
		case !stays:
		case isGates:
			both[key] = next[key]
		case isBlock:
			both[key] = withoutOld(block, nextBlock, key == "featureGates")
		default:
			both[key] = value
		}
	}
	return both
}

func (r *run) proxyForBothVersions() change.Merged {
	c := &r.proxy
	return change.Merge(c.proven, c.proven, withoutOld(c.proven, c.next.Value, false), false)
}

// dropProxySettings comes before kubeadm, which gives all nodes the new kube-proxy with whatever the ConfigMap has.
func (r *run) dropProxySettings(ctx context.Context) error {
	c, both := &r.proxy, r.proxyForBothVersions().Value
	r.record.Awaited[c.kind] = r.awaited[c.kind]
	if err := r.saveCluster(ctx); err != nil {
		return err
	}
	if err := r.rewrite(ctx, c, c.proven, both); err != nil {
		return err
	}
	r.record.Given[c.kind] = change.Merge(c.proven, r.record.Given[c.kind], both, false).Value
	c.live = change.Merge(c.proven, c.live, both, false).Value
	c.proven = both
	return r.saveCluster(ctx)
}

// restartProxy does not leave it to the DaemonSet. kube-proxy has no readiness probe, so a rollout would go on
// although each new pod ends at once.
func (r *run) restartProxy(ctx context.Context, m *machine) error {
	if err := r.refresh(ctx, m); err != nil {
		return err
	}
	r.sayStep(m, "restart")
	err := r.withConfiguration(ctx, &r.proxy, m, func() error { return r.replaceProxy(ctx, m) })
	if errors.As(err, new(*jobFailure)) {
		return errors.Join(err, r.replaceProxy(ctx, m))
	}
	return err
}

func (r *run) replaceProxy(ctx context.Context, m *machine) error {
	selected := proxyPods + "&fieldSelector=spec.nodeName%3D" + m.name
	pods, err := kubeapi.List[kubeapi.Pod](ctx, r.api, selected)
	if err != nil || len(pods) == 0 {
		return err
	}
	if err := r.api.Delete(ctx, selected); err != nil {
		return err
	}
	return r.awaitSteady(ctx, selected, kubeapi.Pod.Ready,
		&jobFailure{step: "kube-proxy", log: "kube-proxy does not keep running on " + m.name})
}

// awaitSteady waits until a list has a good pod several times in a row.
func (r *run) awaitSteady(ctx context.Context, list string, isGood func(kubeapi.Pod) bool, failure error) error {
	steady := 0
	return r.awaitProgress(ctx, func() time.Duration { return r.Timeout }, func() (int, error) {
		pods, err := kubeapi.List[kubeapi.Pod](ctx, r.api, list)
		steady++
		if !slices.ContainsFunc(pods, isGood) {
			steady = 0
		}
		if err != nil || steady > 5 {
			return steady, err
		}
		return steady, failure
	})
}
