package apply

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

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

// ailments says what is wrong with the control plane. Each machine is asked itself, because a pod's status may be old.
func (r *run) ailments(ctx context.Context) (found Lines, err error) {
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
		answers[slices.Index(planes, m)] = r.ailmentsOf(ctx, m)
		return nil
	})(ctx, planes)
	for i, m := range planes {
		found.add(m.name, answers[i]...)
	}
	return found, err
}

func (r *run) ailmentsOf(ctx context.Context, m *machine) (found []string) {
	seen, err := r.call(ctx, m, 0, "plane_health", nil)
	if err != nil {
		return []string{err.Error()}
	}
	if seen.Word("api") != "ok" {
		found = append(found, "its API server is not ready")
	}
	if decode.Inside(r.kubeadm.live, "etcd", "external") == nil {
		found = append(found, r.etcdAilments(seen)...)
	}
	return found
}

func (r *run) etcdAilments(seen change.Seen) (found []string) {
	var health struct{ Health, Reason string } // an alarm is a reason
	if json.Unmarshal([]byte(seen["etcd"]), &health) != nil || health.Health != "true" {
		return []string{"its member of etcd is not healthy: " + cmp.Or(health.Reason, "it does not answer")}
	}
	var list struct {
		Members []struct {
			Name      string
			IsLearner bool
		}
	}
	if json.Unmarshal([]byte(seen["members"]), &list) != nil || len(list.Members) == 0 {
		return []string{"etcd does not list its members at /v3/cluster/member/list"}
	}
	var members, planes []string
	for _, member := range list.Members {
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

func (r *run) awaitControlPlane(ctx context.Context) error {
	return r.await(ctx, r.Timeout, func() error {
		found, err := r.ailments(ctx)
		return cmp.Or(err, found.asError())
	})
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
	if err := r.refresh(ctx, m); err != nil {
		return err
	}
	if m.isPlane { // another one may have failed since the last gate
		if err := r.awaitControlPlane(ctx); err != nil {
			return fmt.Errorf("it is not changed, because the control plane is not healthy: %w", err)
		}
	}
	inherited := m.isUnfinished()
	if err := r.takeBaseline(ctx, m); err != nil {
		return err
	}
	err := do()
	if isUnchanged(err) && !inherited {
		return errors.Join(err, r.markNode(ctx, m, nil))
	}
	if err != nil {
		return err
	}
	if err := r.await(ctx, r.Timeout, func() error { return r.isBack(ctx, m) }); err != nil {
		return fmt.Errorf("it has the change, but the run stops here: %w", err)
	}
	if err := r.awaitControlPlane(ctx); err != nil {
		return fmt.Errorf("it has the change, but the run stops here: %w", err)
	}
	r.say("  %s: done", m.name)
	return r.markNode(ctx, m, nil)
}

var errDrain = errors.New("the drain has not ended, and is never forced")

// isUnchanged reports whether a failure has left the machine healthy and as it was.
func isUnchanged(err error) bool {
	var failure *jobFailure
	return errors.Is(err, errDrain) || errors.As(err, &failure) && failure.outcome == "undone"
}

func (r *run) isBack(ctx context.Context, m *machine) error {
	if err := r.refresh(ctx, m); err != nil {
		return err
	}
	if !m.node.Ready() || versionIn(m.node.Status.NodeInfo.KubeletVersion) != m.kubelet {
		return fmt.Errorf("%s is not Ready with the kubelet %s", m.name, m.kubelet)
	}
	return r.hasItsDaemons(ctx, m)
}
