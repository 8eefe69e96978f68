package apply

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"muster/internal/decode"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/apply/kubeapi"
)

func (l Lines) asError() error {
	if len(l) == 0 {
		return nil
	}
	return errors.New(strings.Join(strings.Fields(strings.ReplaceAll(strings.TrimSpace(l.text("")), "\n", ";")), " "))
}

// healthProblems says what is wrong with the control plane. Each machine is asked itself, because a pod's status may be old.
func (r *run) healthProblems(ctx context.Context) (found Lines, err error) {
	pods, err := kubeapi.List[kubeapi.Pod](ctx, r.api, system+"/pods?labelSelector=tier%3Dcontrol-plane")
	if err != nil {
		return nil, err
	}
	for _, pod := range pods {
		if !pod.Ready() && pod.Controller().Kind == "Node" {
			found.addf(pod.Spec.NodeName, "the pod %s is not Ready", pod)
		}
	}
	planes := where(r.planes(), isCompared)
	answers := make([][]string, len(planes))
	err = atOnce(func(ctx context.Context, m *machine) error {
		answers[slices.Index(planes, m)] = r.healthProblemsOf(ctx, m)
		return nil
	})(ctx, planes)
	for i, m := range planes {
		found.add(m.name, answers[i]...)
	}
	return found, err
}

func (r *run) healthProblemsOf(ctx context.Context, m *machine) (found []string) {
	seen, err := r.call(ctx, m, 0, "plane_health", nil)
	if err != nil {
		return []string{err.Error()}
	}
	if seen.Word("api") != "ok" {
		found = append(found, "its API server is not ready")
	}
	if !r.hasExternalEtcd() {
		found = append(found, r.etcdProblems(seen)...)
	}
	return found
}

func (r *run) hasExternalEtcd() bool { return decode.Inside(r.kubeadm.live, "etcd", "external") != nil }

// etcdTrouble is empty if a machine's member of etcd is healthy.
func etcdTrouble(seen change.Observed) string {
	var health struct{ Health, Reason string } // an alarm is a reason
	if json.Unmarshal([]byte(seen["etcd"]), &health) != nil || health.Health != "true" {
		return cmp.Or(health.Reason, "it does not answer")
	}
	return ""
}

type etcdMember struct {
	Name      string
	IsLearner bool
}

func membersIn(seen change.Observed) ([]etcdMember, error) {
	var list struct{ Members []etcdMember }
	if json.Unmarshal([]byte(seen["members"]), &list) != nil || len(list.Members) == 0 {
		return nil, errors.New("etcd does not list its members at /v3/cluster/member/list")
	}
	return list.Members, nil
}

func (r *run) etcdProblems(seen change.Observed) (found []string) {
	if trouble := etcdTrouble(seen); trouble != "" {
		return []string{"its member of etcd is not healthy: " + trouble}
	}
	listed, err := membersIn(seen)
	if err != nil {
		return []string{err.Error()}
	}
	var members, planes []string
	for _, member := range listed {
		members = append(members, member.Name)
		if member.IsLearner {
			found = append(found, fmt.Sprintf("etcd's member %q is a learner: let it finish joining, or remove it", member.Name))
		}
	}
	for _, m := range r.planes() {
		planes = append(planes, m.name)
	}
	slices.Sort(members)
	slices.Sort(planes)
	if !slices.Equal(members, planes) {
		found = append(found,
			fmt.Sprintf("etcd has the members %q, and the control planes are %q: see docs/upgrade.md, \"etcd\"", members, planes))
	}
	return found
}

// planeCheck is the last wait for the control plane. The machines of a batch share one.
type planeCheck struct {
	sync.Mutex
	began time.Time
	err   error
}

func (r *run) awaitControlPlane(ctx context.Context) error {
	asked, last := time.Now(), &r.planeCheck
	last.Lock()
	defer last.Unlock()
	if last.began.After(asked) {
		return last.err
	}
	last.began = time.Now()
	last.err = r.await(ctx, r.Timeout, func() error {
		found, err := r.healthProblems(ctx)
		return cmp.Or(err, found.asError())
	})
	return last.err
}

func (m *machine) podsPath() string { return "/api/v1/pods?fieldSelector=spec.nodeName%3D" + m.name }

func (r *run) podsOn(ctx context.Context, m *machine) ([]kubeapi.Pod, error) {
	return kubeapi.List[kubeapi.Pod](ctx, r.api, m.podsPath())
}

// sortPods returns the pods of DaemonSets on a machine, and all others. A pod whose DaemonSet was deleted is of the
// others.
func (r *run) sortPods(ctx context.Context, m *machine) (daemons, others []kubeapi.Pod, err error) {
	pods, err := r.podsOn(ctx, m)
	if err != nil {
		return nil, nil, err
	}
	sets, err := kubeapi.List[daemonSet](ctx, r.api, daemonSets)
	for _, pod := range pods {
		owner := pod.Controller()
		exists := slices.ContainsFunc(sets, func(d daemonSet) bool {
			return d.Metadata.Namespace == pod.Metadata.Namespace && d.Metadata.Name == owner.Name
		})
		if owner.Kind == "DaemonSet" && (exists || owner.APIVersion != "apps/v1") {
			daemons = append(daemons, pod)
		} else {
			others = append(others, pod)
		}
	}
	return daemons, others, err
}

// daemonsOn returns the DaemonSets that have a Ready pod on a machine.
func (r *run) daemonsOn(ctx context.Context, m *machine) (names []string, err error) {
	pods, _, err := r.sortPods(ctx, m)
	for _, pod := range where(pods, kubeapi.Pod.Ready) {
		names = append(names, pod.Metadata.Namespace+"/"+pod.Controller().Name)
	}
	return names, err
}

// gated changes a machine while the control plane is healthy, and waits until all that worked before works again.
func (r *run) gated(ctx context.Context, m *machine, do func() error) error {
	if err := r.beginChange(ctx, m); err != nil {
		return err
	}
	err := do()
	if isUndone(err) {
		return errors.Join(err, r.dropBaseline(ctx, m))
	}
	if err != nil {
		return err
	}
	return r.endChange(ctx, m)
}

func (r *run) beginChange(ctx context.Context, m *machine) error {
	if err := r.refresh(ctx, m); err != nil {
		return err
	}
	if m.isPlane { // another one may have failed since the last gate
		if err := r.awaitControlPlane(ctx); err != nil {
			return fmt.Errorf("it is not changed, because the control plane is not healthy: %w", err)
		}
	}
	m.inherited = m.isUnfinished()
	m.leftCordoned = m.isCordoned()
	return r.takeBaseline(ctx, m)
}

func (r *run) endChange(ctx context.Context, m *machine) error {
	if err := r.await(ctx, r.Timeout, func() error { return r.isBack(ctx, m) }); err != nil {
		return fmt.Errorf("it has the change, but the run stops here: %w", err)
	}
	if err := r.awaitControlPlane(ctx); err != nil {
		return fmt.Errorf("it has the change, but the run stops here: %w", err)
	}
	r.sayStep(m, "done")
	return r.markNode(ctx, m, nil)
}

// dropBaseline is for a machine that has not changed. The baseline of an earlier run stays.
func (r *run) dropBaseline(ctx context.Context, m *machine) error {
	if m.inherited {
		return nil
	}
	return r.markNode(ctx, m, nil)
}

// isUndone reports whether a failure has left the machine healthy and as it was.
func isUndone(err error) bool {
	var failure *jobFailure
	return errors.As(err, &failure) && failure.outcome == "undone" && !failure.lasts
}

func (r *run) isBack(ctx context.Context, m *machine) error {
	if err := r.refresh(ctx, m); err != nil {
		return err
	}
	if !m.node.Ready() || versionIn(m.node.Status.NodeInfo.KubeletVersion) != m.kubelet {
		return fmt.Errorf("%s is not Ready with the kubelet %s", m.name, m.kubelet)
	}
	if m.rebooted || m.inherited { // no confirmation of a job has seen it in this state
		return r.hasItsBaseline(ctx, m)
	}
	return r.hasItsDaemons(ctx, m)
}
