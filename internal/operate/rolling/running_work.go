package rolling

import (
	"context"
	"errors"
	"fmt"

	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// runsToCompletion reports whether the kubelet leaves a pod alone once its containers have succeeded.
func runsToCompletion(p kubeapi.Pod) bool {
	return p.Spec.RestartPolicy == "Never" || p.Spec.RestartPolicy == "OnFailure"
}

// findRunningWork returns the pods that are expected to finish, and whose work an eviction would lose. An operator's
// pod that the plan has named is not among them, because it may be a virtual machine or a storage engine, which never
// finishes.
func (d *Drainer) findRunningWork(ctx context.Context, pods []kubeapi.Pod) (work []kubeapi.Pod, err error) {
	failingJobs, err := d.findJobsFailedByEviction(ctx, pods)
	if err != nil {
		return nil, err
	}
	for _, pod := range pods {
		var isWork bool
		switch {
		case isLongRunning(pod), pod.IsTerminating():
		case pod.Controller().Kind == "":
			isWork = runsToCompletion(pod)
		case isActiveJobPod(pod):
			hasLocalData, err := d.mustStay(ctx, pod)
			if err != nil {
				return nil, err
			}
			isWork = hasLocalData || failingJobs[controllerOf(pod)]
		default:
			isWork = !d.announced[controllerOf(pod)]
		}
		if isWork {
			work = append(work, pod)
		}
	}
	return work, nil
}

// awaitRunningWork waits up to the timeout for the running work on cordoned machines, and returns the pods that are
// then left. It comes before all evictions, because the work may need other pods, as a backup needs its database. It
// returns an error if work remains whose loss the user has not accepted.
func (d *Drainer) awaitRunningWork(ctx context.Context, machines session.Nodes, pods []kubeapi.Pod) ([]kubeapi.Pod, error) {
	work, err := d.findRunningWork(ctx, pods)
	if err != nil || len(work) == 0 {
		return pods, err
	}
	d.Progressf("  waiting up to %s for these pods to finish: %s", d.Timeout, joinPodNames(work))
	unfinished := errors.New("has not finished")
	err = d.Await(ctx, d.Timeout, func() error {
		pods = nil
		for _, n := range machines {
			own, err := ListPodsToEvict(ctx, d.Session, n)
			if err != nil {
				return err
			}
			pods = append(pods, own...)
		}
		work, err = d.findRunningWork(ctx, pods)
		if err != nil || len(work) == 0 {
			return err
		}
		return fmt.Errorf("the pod %s %w", work[0], unfinished)
	})
	if !errors.Is(err, unfinished) {
		return pods, err
	}
	var refusals []error
	for _, pod := range work {
		refusals = append(refusals, d.checkLossAccepted(pod))
	}
	return pods, errors.Join(refusals...)
}

func (d *Drainer) checkLossAccepted(pod kubeapi.Pod) error {
	switch {
	case d.isProtectedBarePod(pod):
		return fmt.Errorf("the pod %s has no controller, and has not finished within %s\n"+
			"  run the same command again later, or raise -timeout. To delete the pod, add -evict %[1]s", pod, d.Timeout)
	case pod.Controller().Kind == "", d.consent.Force, d.announced[controllerOf(pod)]:
		return nil
	}
	return fmt.Errorf("%s has not finished within %s, and the plan does not name its loss\n"+
		"  run the same command again, when it has finished or to accept its loss", controllerOf(pod), d.Timeout)
}
