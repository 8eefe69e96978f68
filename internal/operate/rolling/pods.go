package rolling

import (
	"context"
	"slices"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// SortPods returns the pods of DaemonSets on a machine, and all others. A pod whose DaemonSet was deleted is of the
// others.
func SortPods(ctx context.Context, s *session.Session, n *session.Node) (daemons, others []kubeapi.Pod, err error) {
	pods, err := s.PodsOn(ctx, n)
	if err != nil {
		return nil, nil, err
	}
	sets, err := kubeapi.List[kubeapi.DaemonSet](ctx, s.API, kubeapi.DaemonSets)
	for _, pod := range pods {
		owner := pod.Controller()
		exists := slices.ContainsFunc(sets, func(d kubeapi.DaemonSet) bool {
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
func daemonsOn(ctx context.Context, s *session.Session, n *session.Node) (names []string, err error) {
	pods, _, err := SortPods(ctx, s, n)
	for _, pod := range pick.Where(pods, kubeapi.Pod.Ready) {
		names = append(names, pod.Metadata.Namespace+"/"+pod.Controller().Name)
	}
	return names, err
}

// Evictable returns the pods that a drain has to move.
func Evictable(ctx context.Context, s *session.Session, n *session.Node) ([]kubeapi.Pod, error) {
	_, others, err := SortPods(ctx, s, n)
	return pick.Where(others, func(p kubeapi.Pod) bool {
		return p.Controller().Kind != "Node" && !p.Ended() && !session.IsOfARun(p)
	}), err
}
