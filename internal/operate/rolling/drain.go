package rolling

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
	"muster/internal/rendezvous"
)

// DrainConsent holds the pod losses that the user has accepted for drains.
type DrainConsent struct {
	// Evict lists the pods without a controller that may be evicted, as NAMESPACE/NAME.
	Evict []string
	// Downtime lists the workloads and Services that may be down, as KIND/NAMESPACE/NAME.
	Downtime []string
	// Force accepts the loss of pods that have no controller, or that cannot be evicted.
	Force bool
}

// Drainer cordons machines and evicts their pods, one batch at a time.
type Drainer struct {
	*session.Session
	controlPlane *ControlPlane
	consent      DrainConsent
	workloads    *workloadTracker
	// announced is the set of owners and Jobs that lose pods according to the plan.
	announced map[group]bool
}

// NewDrainer returns a Drainer. It needs the ControlPlane, because no pod may be evicted just after a control plane
// has restarted.
func NewDrainer(controlPlane *ControlPlane, consent DrainConsent) *Drainer {
	return &Drainer{Session: controlPlane.Session, controlPlane: controlPlane, consent: consent,
		workloads: newWorkloadTracker(controlPlane.Session, consent.Downtime), announced: map[group]bool{}}
}

func (d *Drainer) ownerOf(pod kubeapi.Pod) group { return d.workloads.reader.ownerOf(pod) }

// isProtectedBarePod reports whether a pod has no controller to recreate it, and the user has not consented to its
// eviction.
func (d *Drainer) isProtectedBarePod(pod kubeapi.Pod) bool {
	accepted := d.consent.Force || slices.Contains(d.consent.Evict, pod.String())
	return pod.Controller().Kind == "" && pod.Metadata.DeletionTimestamp == "" && !accepted
}

func barePodError(pod kubeapi.Pod) error {
	return fmt.Errorf("the pod %s has no controller, so nothing would recreate it after a drain: delete it, or add -evict %[1]s", pod)
}

// evict evicts a pod through the Eviction API, which enforces disruption budgets and webhooks. It refuses a pod
// without a controller, unless the user has consented.
func (d *Drainer) evict(ctx context.Context, pod kubeapi.Pod, dryRun bool) error {
	if d.isProtectedBarePod(pod) {
		return barePodError(pod)
	}
	err := d.API.Evict(ctx, pod, dryRun)
	// A conflict means that a new pod with the same name has replaced this pod.
	goesAnyway := kubeapi.HasStatusCode(err, http.StatusNotFound) || kubeapi.HasStatusCode(err, http.StatusConflict) ||
		kubeapi.HasCause(err, "NamespaceTerminating")
	if err == nil || goesAnyway {
		return nil
	}
	return evictionError(pod, err)
}

// evictionError explains a refused eviction. By default, a disruption budget that is not met also protects the pods
// that are not Ready.
func evictionError(pod kubeapi.Pod, err error) error {
	if kubeapi.HasCause(err, "DisruptionBudget") && !pod.IsReady() {
		return fmt.Errorf("the pod %s cannot be evicted: %w\n  the pod is not Ready: fix or delete it, or set "+
			"unhealthyPodEvictionPolicy: AlwaysAllow in its PodDisruptionBudget", pod, err)
	}
	return fmt.Errorf("the pod %s cannot be evicted: %w\n"+
		"  add a replica, change the budget or webhook that protects the pod, or delete the pod", pod, err)
}

// Drain drains machines that will be uncordoned later. It cordons them first, because operators such as Longhorn and
// CloudNativePG allow evictions only from a cordoned node. It evicts one pod of each owner at a time, and returns
// ErrClusterDegraded if a pod is not replaced. A pod that an eviction would separate from its data stays.
func (d *Drainer) Drain(ctx context.Context, machines ...*session.Node) error {
	if len(machines) > 0 {
		d.workloads.awaitsUncordon = true
	}
	pods, err := d.prepareDrain(ctx, machines)
	if err != nil {
		return err
	}
	staying, leaving, err := d.partitionStaying(ctx, pods)
	if err != nil {
		return err
	}
	if err := d.keepOnNodes(ctx, staying); err != nil {
		return err
	}
	return d.evictAll(ctx, machines, leaving)
}

// DrainForRemoval is like Drain, but for a machine that leaves the cluster. Each pod must be replaced on another node,
// unless the plan has announced its loss.
func (d *Drainer) DrainForRemoval(ctx context.Context, n *session.Node) error {
	if _, err := d.workloads.resumeFromRecord(n); err != nil {
		return err
	}
	pods, err := d.prepareDrain(ctx, session.Nodes{n})
	if err != nil {
		return err
	}
	return d.evictAll(ctx, session.Nodes{n}, pods)
}

// prepareDrain cordons machines, lets their running work finish, and returns the pods that are left.
func (d *Drainer) prepareDrain(ctx context.Context, machines session.Nodes) (pods []kubeapi.Pod, err error) {
	if err := session.InParallel(d.cordon)(ctx, machines); err != nil {
		return nil, err
	}
	for _, n := range machines {
		own, err := ListPodsToEvict(ctx, d.Session, n)
		if err != nil {
			return nil, err
		}
		if len(own) > 0 || !IsCordonedByGen(n) {
			d.PrintStep(n, "drain")
		}
		pods = append(pods, own...)
	}
	return d.awaitRunningWork(ctx, machines, pods)
}

func (d *Drainer) evictAll(ctx context.Context, machines session.Nodes, pods []kubeapi.Pod) error {
	if len(pods) == 0 {
		return nil
	}
	if err := d.controlPlane.AwaitReconnects(ctx); err != nil {
		return err
	}
	state, err := d.newDrainState(ctx, machines, pods)
	if err != nil {
		return err
	}
	probation := d.workloads.longestProbation(d.workloads.before)
	limit := func() time.Duration { return d.Timeout + state.maxGracePeriod + probation }
	for {
		err := d.AwaitProgress(ctx, limit, func() (int, error) { return state.runEvictionRound(ctx) })
		first, isDegraded := errors.AsType[replicaComparison](err)
		if !isDegraded || ctx.Err() != nil {
			return err
		}
		degraded := state.degraded
		if len(degraded) == 0 {
			degraded = []replicaComparison{first}
		}
		if !d.workloads.giveUpAccepted(degraded) {
			return errors.Join(ErrClusterDegraded, d.workloads.explainDegraded(ctx, degraded))
		}
	}
}

// CleanUpFailedDrain is called after a failed drain and the uncordon. It removes the eviction records from the Nodes
// if the evicted pods have Ready replacements. Otherwise the records stay, and the next run checks them.
func (d *Drainer) CleanUpFailedDrain(ctx context.Context, failure error) error {
	if errors.Is(failure, ErrClusterDegraded) {
		return nil
	}
	l := d.workloads
	l.endChange()
	open := l.ownersToCheck(d.Overview(ctx))
	unproven := d.Await(ctx, min(d.Timeout, 30*d.PollInterval)+l.longestProbation(open), func() error {
		degraded, err := l.findDegraded(ctx, open)
		return errors.Join(firstRegression(nil, degraded), err)
	})
	if unproven != nil {
		return nil
	}
	return l.markVerified(ctx)
}

func (d *Drainer) cordon(ctx context.Context, n *session.Node) error {
	if n.Object.Spec.Unschedulable {
		return nil
	}
	return d.API.Patch(ctx, n.Path(), object{"metadata": object{"annotations": object{rendezvous.CordonAnnotation: "true"}},
		"spec": object{"unschedulable": true}})
}

// Uncordon removes a cordon that gen has set. It also works after Ctrl+C.
func (d *Drainer) Uncordon(ctx context.Context, n *session.Node) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	if err := d.RefreshNode(ctx, n); err != nil || !IsCordonedByGen(n) {
		return err
	}
	if err := d.CheckLease(ctx); err != nil {
		return err
	}
	d.PrintStep(n, "uncordon")
	err := d.API.Patch(ctx, n.Path(),
		object{"metadata": object{"annotations": object{rendezvous.CordonAnnotation: nil}}, "spec": object{"unschedulable": nil}})
	if err != nil {
		return err
	}
	return d.RefreshNode(ctx, n)
}
