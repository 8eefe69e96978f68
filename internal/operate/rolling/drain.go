package rolling

import (
	"cmp"
	"context"
	"fmt"
	"maps"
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

// drainage is the state of one batch's drain.
type drainage struct {
	*Drainer
	drained []*session.Node
	// first are the pods that it began with. A replacement that tolerates the cordon may come back, and stays.
	first  []kubeapi.Pod
	before replicas
	// pinned are the UIDs of the pods that no other node can take. They go last, because the replacements of the others may
	// need them to become Ready, as an application needs its database.
	pinned map[string]bool
	// open are the workloads that still have a pod to evict or a replacement to wait for.
	open replicas
	// seen is when each workload last had a pod on the nodes, and moved is when a pod that is not pinned was last on its way.
	seen  map[workload]time.Time
	moved time.Time
	// evicted has the time at which each controller has lost a pod last.
	evicted map[workload]time.Time
	// unreplaced are the controllers for whose new pods the drain has waited in vain.
	unreplaced map[workload]bool
	// grace is the longest time that a pod which ends now may take for that.
	grace time.Duration
}

// Drain cordons first, because operators such as Longhorn and CloudNativePG give way only then. It moves one pod of
// each controller at a time, so that a service without a disruption budget keeps a replica. It fails if a replacement
// is scheduled and does not become Ready.
func (d *Drainer) Drain(ctx context.Context, machines ...*session.Node) error {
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
	state := &drainage{Drainer: d, drained: machines, first: pods, open: workloadsOf(pods), pinned: map[string]bool{},
		seen: map[workload]time.Time{}, evicted: map[workload]time.Time{}, unreplaced: map[workload]bool{}}
	if err := state.findPinned(ctx); err != nil {
		return err
	}
	if err := state.countBefore(ctx); err != nil {
		return err
	}
	limit := func() time.Duration { return d.Timeout + state.grace }
	return d.withAdvice(ctx, d.AwaitProgress(ctx, limit, func() (int, error) { return state.advance(ctx) }))
}

// Strands reports whether the plan has found pods on a leaving machine that no other machine can take.
func (d *Drainer) Strands() bool { return len(d.stranded) > 0 }

func (d *drainage) findPinned(ctx context.Context) error {
	others := pick.Where(d.Nodes(), func(n *session.Node) bool { return !slices.Contains(d.drained, n) && TakesPods(n, nil) })
	for _, pod := range d.first {
		moves, err := d.canMove(ctx, pod, others)
		if err != nil {
			return err
		}
		if !moves {
			d.pinned[pod.Metadata.UID] = true
		}
	}
	return nil
}

// countBefore keeps the tally from before an earlier drain if a workload has not recovered from that.
func (d *drainage) countBefore(ctx context.Context) error {
	earlier, err := d.evictedFrom(d.Nodes()...)
	if err != nil {
		return err
	}
	if err := d.census.learn(ctx, d.first); err != nil {
		return err
	}
	d.before, err = d.census.count(ctx, d.open)
	if err != nil {
		return err
	}
	for w, now := range d.before {
		d.evicted[w] = time.Now()
		if earlier[w].Ready > now.Ready {
			d.before[w] = earlier[w]
		}
	}
	for _, n := range d.drained {
		if err := d.recordEvictions(ctx, n, d.first, d.before); err != nil {
			return err
		}
	}
	return nil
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

// settlePauses is how long a controller and the scheduler get to place a new pod, and a disruption budget to notice it.
const settlePauses = 5

// advance returns an error while a pod is left, or a replacement is not Ready. Its count grows with each pod that
// terminates or is gone, and with each workload that is done.
func (d *drainage) advance(ctx context.Context) (progress int, err error) {
	pods, err := d.podsLeft(ctx)
	if err != nil {
		return 0, err
	}
	now, err := d.census.count(ctx, d.open)
	if err != nil {
		return 0, err
	}
	d.closeFinished(pods, now)
	unready := checkReplacements(d.before, now)
	ending, obstacle := d.evictSome(ctx, pods, now)
	progress = 3*len(d.first) - 2*len(pods) + ending - len(d.open)
	if obstacle == nil && len(d.open) > 0 {
		obstacle = fmt.Errorf("%s has not replaced its pod yet", d.open.sorted()[0])
	}
	return progress, cmp.Or(unready, obstacle)
}

// closeFinished stops watching the workloads that have moved. They may become unready again when the pinned pods go.
func (d *drainage) closeFinished(pods []kubeapi.Pod, now replicas) {
	left := workloadsOf(pods)
	maps.DeleteFunc(d.open, func(w workload, _ tally) bool {
		_, isLeft := left[w]
		switch {
		case isLeft:
			d.seen[w] = time.Now()
			return false
		case !w.isLongRunning() || now[w].Ready >= d.before[w].Ready:
			return true
		case now[w].hasUnreadyReplacement(d.before[w]):
			d.moved = time.Now()
			return false
		}
		return time.Since(d.seen[w]) >= settlePauses*d.Pause
	})
}

// evictSome returns how many pods are terminating, and an error while any pod is left. A refused eviction does not hold up
// the pinned pods, because Longhorn, for one, allows it only after the pods that use its volumes are gone.
func (d *drainage) evictSome(ctx context.Context, pods []kubeapi.Pod, now replicas) (int, error) {
	ending := pick.Where(pods, kubeapi.Pod.Ending)
	d.grace = 0
	for _, pod := range ending {
		d.grace = max(d.grace, time.Duration(pod.Metadata.DeletionGracePeriodSeconds)*d.Pause)
	}
	if len(pods) == 0 {
		return 0, nil
	}
	isPinned := func(p kubeapi.Pod) bool { return d.pinned[p.Metadata.UID] }
	pods = slices.Concat(slices.DeleteFunc(slices.Clone(pods), isPinned), pick.Where(pods, isPinned))
	obstacle := fmt.Errorf("the pod %s is still on %s", pods[0], pods[0].Spec.NodeName)
	quietSince := time.Now().Add(-settlePauses * d.Pause)
	for _, pod := range pods {
		w := workloadOf(pod)
		if isPinned(pod) && d.moved.After(quietSince) {
			break
		}
		if !pod.Ending() && (!isServing(pod) || d.maySpare(w, now[w], ending)) {
			if err := d.evict(ctx, pod, false); err != nil {
				obstacle = err
				continue
			}
			ending = append(ending, pod)
			d.noteEviction(pod, now)
		}
		if !isPinned(pod) {
			d.moved = time.Now()
		}
	}
	return len(ending), obstacle
}

func (d *drainage) noteEviction(pod kubeapi.Pod, now replicas) {
	if !isServing(pod) {
		return
	}
	w := workloadOf(pod)
	now.subtractReady(w)
	d.evicted[w] = time.Now()
	if slices.Contains(d.stranded, pod.String()) {
		d.before.subtractReady(w)
	}
}

// maySpare reports whether a controller may lose another of its Ready pods. A replacement may have no other node than
// this one, so the drain waits only a while for it to be scheduled: once, and again before the controller's last pod.
func (d *drainage) maySpare(w workload, now tally, ending []kubeapi.Pod) bool {
	if now.Ready >= d.before[w].Ready || w.Kind == "" {
		return true
	}
	if w.isLongRunning() && now.hasUnreadyReplacement(d.before[w]) {
		return false
	}
	if _, oneEnds := workloadsOf(ending)[w]; oneEnds {
		return false
	}
	waited := time.Since(d.evicted[w]) >= d.Timeout/2
	d.unreplaced[w] = d.unreplaced[w] || waited
	return waited || (d.unreplaced[w] && now.Ready > 1)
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
