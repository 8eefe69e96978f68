package apply

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"muster/internal/base/code"
	"muster/internal/kube"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

func proxyPodsPath(m *comparedMachine) string {
	return kubeapi.KubeSystemPath + "/pods?labelSelector=k8s-app%3Dkube-proxy&fieldSelector=spec.nodeName%3D" + m.Name
}

// checkProxyFeatureGates refuses the run if kube-proxy's ConfigMap has a manually added feature gate that prevents the
// new kube-proxy from starting.
func (c *planChecker) checkProxyFeatureGates() {
	gates, _ := c.proxy.next.Value["featureGates"].(object)
	if !c.writesKubeadmAddons() {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(gates)) {
		gate, known := c.version.Gate(name)
		if (!known && kube.HasGateInAnyVersion(name)) || (gate.Locked && gates[name] != gate.On) {
			c.plan.Refusals.Addf(code.ComponentSettingRejected, "",
				"kube-proxy %s does not start with the feature gate %s: %v, which is in its ConfigMap: remove it "+
					"with kubectl -n kube-system edit configmap kube-proxy", c.version, name, gates[name])
		}
	}
}

// commonProxySettings returns a kube-proxy configuration that both the old and the new version accept. The result has
// only the keys that are in both has and next. Feature gates get their values from next, and all other keys from has.
func commonProxySettings(has, next object, isGates bool) object {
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
			both[key] = commonProxySettings(block, nextBlock, key == "featureGates")
		default:
			both[key] = value
		}
	}
	return both
}

func (s *clusterState) transitionalProxyConfig() change.MergeResult {
	c := &s.proxy
	return change.Merge(c.confirmed, c.confirmed, commonProxySettings(c.confirmed, c.next.Value, false), false)
}

// removeOldProxySettings removes the obsolete settings from kube-proxy's ConfigMap. It must run before kubeadm, which
// rolls out the new kube-proxy to all nodes with the ConfigMap as it is.
func (s *configMapStore) removeOldProxySettings(ctx context.Context) error {
	c, both := &s.proxy, s.transitionalProxyConfig().Value
	if c.written { // only a mode switch writes the ConfigMap this early, and a run with a mode switch has no new version
		return nil
	}
	s.record.PendingWork[c.kind] = s.pendingWork[c.kind]
	if err := s.record.Save(ctx, s.API); err != nil {
		return err
	}
	if err := s.mergeIntoConfigMap(ctx, c, c.confirmed, both); err != nil {
		return err
	}
	s.record.LastApplied[c.kind] = change.Merge(c.confirmed, s.record.LastApplied[c.kind], both, false).Value
	c.live = change.Merge(c.confirmed, c.live, both, false).Value
	c.confirmed = both
	return s.record.Save(ctx, s.API)
}

// restartProxy restarts kube-proxy on one machine, and waits for the new pod. A DaemonSet rollout would be unsafe:
// kube-proxy has no readiness probe, so the rollout would continue even if every new pod crashed.
func (c *addonExecutor) restartProxy(ctx context.Context, m *comparedMachine) error {
	if err := c.RefreshNode(ctx, m.Node); err != nil {
		return err
	}
	c.PrintStep(m.Node, "restart")
	err := c.configMaps.runWithNewConfig(ctx, &c.proxy, m, func() error { return c.replaceProxyPod(ctx, m) })
	if errors.As(err, new(*session.JobFailure)) {
		return errors.Join(err, c.replaceProxyPod(ctx, m))
	}
	return err
}

func (c *addonExecutor) replaceProxyPod(ctx context.Context, m *comparedMachine) error {
	selected := proxyPodsPath(m)
	pods, err := kubeapi.List[kubeapi.Pod](ctx, c.API, selected)
	if err != nil || len(pods) == 0 {
		return err
	}
	if err := c.API.Delete(ctx, selected); err != nil {
		return err
	}
	// Stop waiting for a crashing pod after a mode switch. kube-proxy removes the old mode's rules before it fails, so
	// waiting would prolong the outage.
	givesUp := func(pod kubeapi.Pod) bool { return m.switchesProxyMode && isCrashLooping(pod) }
	return c.awaitStablePod(ctx, selected, func(pod kubeapi.Pod) bool { return pod.IsReady() || givesUp(pod) },
		&session.JobFailure{Step: "kube-proxy", Log: "kube-proxy does not keep running on " + m.Name})
}

// isCrashLooping reports whether a pod is not Ready and has restarted at least twice. The result is meaningful only
// for a new pod.
func isCrashLooping(pod kubeapi.Pod) bool {
	return !pod.IsTerminating() && !pod.IsReady() && len(pod.Status.ContainerStatuses) > 0 &&
		pod.Status.ContainerStatuses[0].RestartCount >= 2
}

// awaitStablePod waits until a pod satisfies isGood in several consecutive polls. list is the API path that lists the
// pods.
func (c *addonExecutor) awaitStablePod(ctx context.Context, list string, isGood func(kubeapi.Pod) bool, failure error) error {
	steady := 0
	return c.AwaitProgress(ctx, func() time.Duration { return c.Timeout }, func() (int, error) {
		pods, err := kubeapi.List[kubeapi.Pod](ctx, c.API, list)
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
