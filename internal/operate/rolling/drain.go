package rolling

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"muster/internal/base/pick"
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
	plane   *ControlPlane
	consent Consent
	census  *census
	// stranded are the pods of a machine that leaves which no other one can take. No drain waits for their replacements.
	stranded []string
}

// NewDrainer gets the control plane, because no pod may end just after that has restarted.
func NewDrainer(plane *ControlPlane, consent Consent) *Drainer {
	return &Drainer{Session: plane.Session, plane: plane, consent: consent, census: &census{plane.API, map[workload]source{}}}
}

// isBare reports whether an eviction would end a pod for good, and nobody has accepted that.
func (d *Drainer) isBare(pod kubeapi.Pod) bool {
	accepted := d.consent.Force || slices.Contains(d.consent.Evict, pod.String())
	return pod.Controller().Kind == "" && pod.Metadata.DeletionTimestamp == "" && !accepted
}

func errBare(pod kubeapi.Pod) error {
	return fmt.Errorf("the pod %s has no controller, so a drain would end it for good: delete it, or add -evict %[1]s", pod)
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

// drainage is the state of one batch's drain.
type drainage struct {
	*Drainer
	drained []*session.Node
	// first are the pods that it began with. A replacement that tolerates the cordon may come back, and stays.
	first  []kubeapi.Pod
	before Replicas
	// evicted has the time at which each controller has lost a pod last.
	evicted map[workload]time.Time
	// unreplaced are the controllers for whose new pods the drain has waited in vain.
	unreplaced map[workload]bool
	// grace is the longest time that a pod which ends now may take for that.
	grace time.Duration
}

// Drain cordons first, because operators such as Longhorn and CloudNativePG give way only then. It moves one pod of
// each controller at a time, so that a service without a disruption budget keeps a replica. It returns how many Ready
// pods each controller had.
func (d *Drainer) Drain(ctx context.Context, machines ...*session.Node) (Replicas, error) {
	if err := session.AtOnce(d.cordon)(ctx, machines); err != nil {
		return nil, err
	}
	var pods []kubeapi.Pod
	for _, n := range machines {
		own, err := Evictable(ctx, d.Session, n)
		if err != nil {
			return nil, err
		}
		if len(own) > 0 || !IsCordoned(n) {
			d.SayStep(n, "drain")
		}
		pods = append(pods, own...)
	}
	if len(pods) == 0 {
		return nil, nil
	}
	if err := d.plane.AwaitReconnects(ctx); err != nil {
		return nil, err
	}
	state := &drainage{Drainer: d, drained: machines, first: pods,
		evicted: map[workload]time.Time{}, unreplaced: map[workload]bool{}}
	for _, pod := range pods {
		state.evicted[workloadOf(pod)] = time.Now()
	}
	err := d.census.learn(ctx, pods)
	if err != nil {
		return nil, err
	}
	if state.before, err = d.census.count(ctx, workloadsOf(pods)); err != nil {
		return nil, err
	}
	limit := func() time.Duration { return d.Timeout + state.grace }
	return state.before, d.AwaitProgress(ctx, limit, func() (int, error) { return state.evictSome(ctx) })
}

func (d *Drainer) cordon(ctx context.Context, n *session.Node) error {
	if n.Object.Spec.Unschedulable {
		return nil
	}
	return d.API.Patch(ctx, n.Path(), object{"metadata": object{"annotations": object{rendezvous.CordonAnnotation: "true"}},
		"spec": object{"unschedulable": true}})
}

// podsLeft forgets the machines that have none of the first pods any more.
func (d *drainage) podsLeft(ctx context.Context) (left []kubeapi.Pod, err error) {
	var open []*session.Node
	for _, n := range d.drained {
		pods, err := Evictable(ctx, d.Session, n)
		if err != nil {
			return nil, err
		}
		pods = pick.Where(pods, func(p kubeapi.Pod) bool {
			return slices.ContainsFunc(d.first, func(old kubeapi.Pod) bool { return old.Metadata.UID == p.Metadata.UID })
		})
		if len(pods) > 0 {
			open = append(open, n)
		}
		left = append(left, pods...)
	}
	d.drained = open
	return left, nil
}

// evictSome counts the pods that are ending once, and those that have gone twice. It returns an error while any is
// left.
func (d *drainage) evictSome(ctx context.Context) (progress int, err error) {
	pods, err := d.podsLeft(ctx)
	if err != nil || len(pods) == 0 {
		return 0, err
	}
	now, err := d.census.count(ctx, workloadsOf(pods))
	if err != nil {
		return 0, err
	}
	ending := pick.Where(pods, kubeapi.Pod.Ending)
	d.grace = 0
	for _, pod := range ending {
		d.grace = max(d.grace, time.Duration(pod.Metadata.DeletionGracePeriodSeconds)*d.Pause)
	}
	obstacle := fmt.Errorf("the pod %s is still on %s", pods[0], pods[0].Spec.NodeName)
	for _, pod := range pods {
		w := workloadOf(pod)
		if pod.Ending() || (pod.Ready() && !d.maySpare(w, now[w], ending)) {
			continue
		}
		if err := d.evict(ctx, pod, false); err != nil {
			obstacle = err
			continue
		}
		ending = append(ending, pod)
		if pod.Ready() {
			now[w]--
			d.evicted[w] = time.Now()
		}
		if pod.Ready() && slices.Contains(d.stranded, pod.String()) {
			d.before[w]--
		}
	}
	return 2*(len(d.first)-len(pods)) + len(ending), obstacle
}

// maySpare reports whether a controller may lose another of its Ready pods. A replacement may have no other place than
// this machine, so the drain waits for it only for a while: once, and again before the controller's last pod.
func (d *drainage) maySpare(w workload, ready int, ending []kubeapi.Pod) bool {
	if ready >= d.before[w] || w.kind == "" {
		return true
	}
	if _, oneEnds := workloadsOf(ending)[w]; oneEnds {
		return false
	}
	waited := time.Since(d.evicted[w]) >= d.Timeout/2
	d.unreplaced[w] = d.unreplaced[w] || waited
	return waited || (d.unreplaced[w] && ready > 1)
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
	return d.API.Patch(ctx, n.Path(),
		object{"metadata": object{"annotations": object{rendezvous.CordonAnnotation: nil}}, "spec": object{"unschedulable": nil}})
}
