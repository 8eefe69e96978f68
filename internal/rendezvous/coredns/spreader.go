package coredns

import (
	"context"
	"log/slog"
	"time"
)

// spreadTimeout is how long the Spreader waits for a newly joined node to accept pods.
const spreadTimeout = time.Hour

// podStartGracePeriod is how long after a join an unready pod is not evicted. The pod may be the first to serve DNS,
// so evicting it would delay DNS in a new cluster.
const podStartGracePeriod = time.Minute

// Cluster is the part of the Kubernetes API that a Spreader uses.
type Cluster interface {
	Get(ctx context.Context, path string, into any) error
	// EvictSystemPod evicts a pod in kube-system. It succeeds if the pod is already gone.
	EvictSystemPod(ctx context.Context, name, uid string) error
}

// Spreader evicts a CoreDNS pod after a node joins, if all pods share one node. It evicts at most one pod per join, so
// it cannot restart DNS endlessly.
type Spreader struct {
	cluster Cluster
	log     *slog.Logger
	joins   chan struct{}
}

// NewSpreader returns a Spreader. Call Run to start it.
func NewSpreader(cluster Cluster, log *slog.Logger) *Spreader {
	return &Spreader{cluster: cluster, log: log, joins: make(chan struct{}, 1)}
}

// NotifyJoin signals that a node has joined. It never blocks.
func (s *Spreader) NotifyJoin() {
	select {
	case s.joins <- struct{}{}:
	default:
	}
}

// Run handles join notifications until ctx is canceled. It does not check the placement when it starts, because gen
// apply may then be about to drain the other node.
func (s *Spreader) Run(ctx context.Context) {
	var joined time.Time
	var again <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.joins:
			joined = time.Now()
		case <-again:
		}
		waited := time.Since(joined)
		done, err := s.tryEvictPod(ctx, waited)
		switch {
		case done:
			again = nil
		case waited < spreadTimeout:
			again = time.After(2*time.Second + waited/60)
		default:
			s.log.Info("CoreDNS has got no second node since the last join: gen apply moves it later", "error", err)
		}
	}
}

func (s *Spreader) tryEvictPod(ctx context.Context, waited time.Duration) (done bool, err error) {
	placement, err := InspectPlacement(ctx, s.cluster.Get)
	pod := placement.Movable
	if pod == nil {
		return placement.Spread, err
	}
	if pod.isUnready() && waited < podStartGracePeriod {
		return false, nil
	}
	if err := s.cluster.EvictSystemPod(ctx, pod.Metadata.Name, pod.Metadata.UID); err != nil {
		return false, err
	}
	s.log.Info("a pod of CoreDNS was evicted, because all were on one node", "pod", pod.Metadata.Name, "node", pod.Spec.NodeName)
	return true, nil
}
