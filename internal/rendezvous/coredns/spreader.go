package coredns

import (
	"context"
	"log/slog"
	"time"
)

// spreadTimeout is how long a node that has joined may need until it takes pods.
const spreadTimeout = time.Hour

// podStartGracePeriod is how long after a join a pod that is not ready counts as starting. It may be the first to answer, so
// its eviction would keep a new cluster without DNS for longer.
const podStartGracePeriod = time.Minute

// Cluster has the calls that a Spreader makes.
type Cluster interface {
	Get(ctx context.Context, path string, into any) error
	// EvictSystemPod evicts a pod of kube-system, unless that is gone already.
	EvictSystemPod(ctx context.Context, name, uid string) error
}

// Spreader evicts at most one pod for each join, so it cannot restart DNS for ever. It does nothing at other times.
type Spreader struct {
	cluster Cluster
	log     *slog.Logger
	joins   chan struct{}
}

// NewSpreader returns a Spreader, which works while Run does.
func NewSpreader(cluster Cluster, log *slog.Logger) *Spreader {
	return &Spreader{cluster: cluster, log: log, joins: make(chan struct{}, 1)}
}

// NotifyJoin says that a node has joined. It does not wait.
func (s *Spreader) NotifyJoin() {
	select {
	case s.joins <- struct{}{}:
	default:
	}
}

// Run ends with ctx.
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
		done, err := s.spread(ctx, waited)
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

func (s *Spreader) spread(ctx context.Context, waited time.Duration) (done bool, err error) {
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
