package rolling

import (
	"context"
	"errors"
	"net/http"
	"time"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// A pod that stops with its machine, such as a DaemonSet's, would get requests until Kubernetes notices, which takes about a
// minute. With the only control plane, it would get them until the machine is back.

const (
	// statusSyncPeriod is how often a kubelet restores the status of its pods. Source: syncPeriod in pkg/kubelet/status of
	// Kubernetes 1.31 to 1.37.
	statusSyncPeriod = 10 * time.Second
	// proxySyncTime lets the proxies of the other nodes drop an endpoint.
	proxySyncTime = 3 * time.Second
)

// WithdrawEndpoints takes a machine's pods out of the Services that have pods on other nodes. It marks them as not Ready, as
// Kubernetes does for a node that is down. Stop the machine right afterwards, because its kubelet soon undoes the marks.
func (d *Drainer) WithdrawEndpoints(ctx context.Context, n *session.Node) error {
	pods, err := d.listSpareEndpoints(ctx, n)
	if err != nil || len(pods) == 0 {
		return err
	}
	d.PrintStep(n, "take its pods out of their Services")
	err = d.markUnreadyForOnePeriod(ctx, pods)
	if err != nil && ctx.Err() == nil { // an admission policy must not block every reboot
		d.Warnf(code.WorkloadDowntime, n.Name, "some requests to %s may fail for a minute: %v", joinPodNames(pods), err)
		return nil
	}
	return kubeapi.Sleep(ctx, proxySyncTime)
}

// listSpareEndpoints returns the serving pods on a node that belong to a Service with a serving pod on another node.
func (d *Drainer) listSpareEndpoints(ctx context.Context, n *session.Node) (spare []kubeapi.Pod, err error) {
	d.controlPlane.callMutex.Lock()
	defer d.controlPlane.callMutex.Unlock()
	pods, err := d.ListPodsOnNode(ctx, n)
	if err != nil {
		return nil, err
	}
	services := serviceLists{}
	for _, pod := range pick.Where(pods, isServing) {
		isSpare, err := d.workloads.reader.sharesService(ctx, pod, services)
		if err != nil {
			return nil, err
		}
		if isSpare {
			spare = append(spare, pod)
		}
	}
	return spare, nil
}

// sharesService reports whether a Service of the pod has a serving pod on another node.
func (r *groupReader) sharesService(ctx context.Context, pod kubeapi.Pod, services serviceLists) (bool, error) {
	groups, err := r.groupsOf(ctx, pod, services)
	servesElsewhere := func(p kubeapi.Pod) bool { return isServing(p) && p.Spec.NodeName != pod.Spec.NodeName }
	for _, g := range pick.Where(groups, func(g podGroup) bool { return g.service != nil }) {
		if found, err := r.findPod(ctx, g, "", servesElsewhere); found || err != nil {
			return found, err
		}
	}
	return false, err
}

// markUnreadyForOnePeriod lets the kubelet undo a first mark, so that the final marks last for a whole statusSyncPeriod.
func (d *Drainer) markUnreadyForOnePeriod(ctx context.Context, pods []kubeapi.Pod) error {
	if err := d.markUnready(ctx, pods[0]); err != nil {
		return err
	}
	// If this times out, the kubelet undoes no marks, or the pod has ended.
	_ = d.Await(ctx, statusSyncPeriod+d.PollInterval, func() error {
		var now kubeapi.Pod
		if err := d.API.Get(ctx, pods[0].Path(), &now); err != nil || now.IsReady() {
			return err
		}
		return errors.New("the kubelet has not restored the pod's status")
	})
	for _, pod := range pods {
		if err := d.markUnready(ctx, pod); err != nil {
			return err
		}
	}
	return nil
}

func (d *Drainer) markUnready(ctx context.Context, pod kubeapi.Pod) error {
	err := d.API.SetPodCondition(ctx, pod, object{"type": "Ready", "status": "False", "reason": "NodeShutdown",
		"message": "gen is about to stop the node", "lastTransitionTime": time.Now().UTC().Format(time.RFC3339)})
	if kubeapi.HasStatusCode(err, http.StatusNotFound) {
		return nil
	}
	return err
}
