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

// Consent is what people allow a drain.
type Consent struct {
	// Evict has the pods without a controller that it may end, as NAMESPACE/NAME.
	Evict []string
	// Force is true if pods may end although they have no controller, or cannot be evicted.
	Force bool
}

// Drainer moves pods off machines, one batch at a time.
type Drainer struct {
	*session.Session
	plane     *ControlPlane
	consent   Consent
	workloads *ledger
	// announced are the workloads that the plan names, because they will be down or will fail.
	announced map[workload]bool
}

// NewDrainer gets the control plane, because no pod may end just after that has restarted.
func NewDrainer(plane *ControlPlane, consent Consent) *Drainer {
	return &Drainer{Session: plane.Session, plane: plane, consent: consent, workloads: newLedger(plane.Session),
		announced: map[workload]bool{}}
}

// isBare reports whether an eviction would end a pod for good, and nobody has accepted that.
func (d *Drainer) isBare(pod kubeapi.Pod) bool {
	accepted := d.consent.Force || slices.Contains(d.consent.Evict, pod.String())
	return pod.Controller().Kind == "" && pod.Metadata.DeletionTimestamp == "" && !accepted
}

func errBare(pod kubeapi.Pod) error {
	return fmt.Errorf("the pod %s has no controller, so nothing would recreate it after a drain: delete it, or add -evict %[1]s", pod)
}

// evict leaves the decision to the API server, which knows the disruption budgets and the webhooks.
func (d *Drainer) evict(ctx context.Context, pod kubeapi.Pod, dryRun bool) error {
	if d.isBare(pod) {
		return errBare(pod)
	}
	err := d.API.Evict(ctx, pod, dryRun)
	// The conflict is that of a new pod with the same name.
	goesAnyway := kubeapi.Is(err, http.StatusNotFound) || kubeapi.Is(err, http.StatusConflict) || kubeapi.Has(err, "NamespaceTerminating")
	if err == nil || goesAnyway {
		return nil
	}
	return fmt.Errorf("the pod %s cannot be evicted: %w", pod, err)
}

// Drain is for machines that take pods again afterwards. It cordons first, because operators such as Longhorn and
// CloudNativePG give way only then. It moves one pod of each controller at a time, and returns ErrWorse if a pod is not
// replaced.
func (d *Drainer) Drain(ctx context.Context, machines ...*session.Node) error {
	if len(machines) > 0 {
		d.workloads.awaitsUncordon = true
	}
	return d.drain(ctx, machines)
}

// LastDrain is Drain for a machine that leaves the cluster. Each pod needs another node, unless the plan has named it.
func (d *Drainer) LastDrain(ctx context.Context, n *session.Node) error {
	if err := d.workloads.adopt(n); err != nil {
		return err
	}
	return d.drain(ctx, session.Nodes{n})
}

func (d *Drainer) drain(ctx context.Context, machines session.Nodes) error {
	if err := session.AtOnce(d.cordon)(ctx, machines); err != nil {
		return err
	}
	var pods []kubeapi.Pod
	for _, n := range machines {
		own, err := Evictable(ctx, d.Session, n)
		if err != nil {
			return err
		}
		if len(own) > 0 || !IsCordoned(n) {
			d.SayStep(n, "drain")
		}
		pods = append(pods, own...)
	}
	if len(pods) == 0 {
		return nil
	}
	if err := d.plane.AwaitReconnects(ctx); err != nil {
		return err
	}
	state, err := d.newDrainage(ctx, machines, pods)
	if err != nil {
		return err
	}
	limit := func() time.Duration { return d.Timeout + state.grace }
	err = d.AwaitProgress(ctx, limit, func() (int, error) { return state.advance(ctx) })
	if errors.As(err, new(shortfall)) && ctx.Err() == nil {
		return errors.Join(ErrWorse, d.workloads.explain(ctx, state.short))
	}
	return err
}

// AfterFailure follows a drain that has failed, and the uncordon. It removes the Nodes' records if the evicted pods have
// Ready replacements. Otherwise the next run checks them.
func (d *Drainer) AfterFailure(ctx context.Context, failure error) error {
	if errors.Is(failure, ErrWorse) {
		return nil
	}
	l := d.workloads
	l.inOutage = false
	l.awaitsUncordon = false
	open := l.toCheck(d.Overview(ctx))
	unproven := d.Await(ctx, min(d.Timeout, 30*d.Pause), func() error {
		short, err := l.shortfalls(ctx, open)
		return errors.Join(summarize(nil, short), err)
	})
	if unproven != nil {
		return nil
	}
	return l.settle(ctx)
}

func (d *Drainer) cordon(ctx context.Context, n *session.Node) error {
	if n.Object.Spec.Unschedulable {
		return nil
	}
	return d.API.Patch(ctx, n.Path(), object{"metadata": object{"annotations": object{rendezvous.CordonAnnotation: "true"}},
		"spec": object{"unschedulable": true}})
}

// Uncordon also works after Ctrl+C.
func (d *Drainer) Uncordon(ctx context.Context, n *session.Node) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	if err := d.Refresh(ctx, n); err != nil || !IsCordoned(n) {
		return err
	}
	if err := d.CheckLease(ctx); err != nil {
		return err
	}
	d.SayStep(n, "uncordon")
	err := d.API.Patch(ctx, n.Path(),
		object{"metadata": object{"annotations": object{rendezvous.CordonAnnotation: nil}}, "spec": object{"unschedulable": nil}})
	if err != nil {
		return err
	}
	return d.Refresh(ctx, n)
}
