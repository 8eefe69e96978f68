package rendezvous

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// servingPollInterval is the pause between two calls of Cluster.ServingRequests, whether the first call succeeded
	// or failed.
	servingPollInterval = 5 * time.Second
	// maxConcurrentApprovals limits the concurrent approvals and denials, so that a thousand workers that join at once
	// do not overload the API server.
	maxConcurrentApprovals = 8
	// refusalRecheckInterval is how long a refused request is skipped before it is checked again. A kubelet creates a
	// new request every 15 minutes, and Kubernetes keeps each request for a day.
	refusalRecheckInterval = 5 * time.Minute
	// refusalLogInterval suppresses repeated log lines. A node's refusal reason is logged again only if the reason has
	// not occurred for this long.
	refusalLogInterval = time.Hour
)

// ServingApprovalState describes this control plane's progress in approving kubelet serving certificates.
type ServingApprovalState struct {
	// Waiting is the number of requests that are neither approved nor denied.
	Waiting int
	// Checked is the last time at which all requests were checked, or zero if no check has succeeded yet.
	Checked time.Time
}

// ServingApprovalState returns the state of the approval loop, or nil if AnswerServingRequests is not running.
func (s *Service) ServingApprovalState() *ServingApprovalState {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.serving
}

func (s *Service) setServingApprovalState(state *ServingApprovalState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.serving = state
}

// servingRefusals remembers recently refused certificate requests, to limit rechecks and log lines.
type servingRefusals struct {
	recheckAt  map[string]time.Time // by request UID
	logAgainAt map[string]time.Time // by node and reason
}

func (r *servingRefusals) prune() {
	now := time.Now()
	for _, m := range []map[string]time.Time{r.recheckAt, r.logAgainAt} {
		maps.DeleteFunc(m, func(_ string, until time.Time) bool { return now.After(until) })
	}
}

// shouldLog reports whether a refusal reason should be logged for a user, and restarts the reason's
// refusalLogInterval.
func (r *servingRefusals) shouldLog(user string, reason error) bool {
	key := user + " " + reason.Error()
	_, logged := r.logAgainAt[key]
	r.logAgainAt[key] = time.Now().Add(refusalLogInterval)
	return !logged
}

// AnswerServingRequests approves or denies requests for kubelet serving certificates until ctx is canceled. All
// control planes run this loop concurrently. A request that another control plane has already answered stays
// unchanged.
func (s *Service) AnswerServingRequests(ctx context.Context) {
	refused := servingRefusals{recheckAt: map[string]time.Time{}, logAgainAt: map[string]time.Time{}}
	state := ServingApprovalState{}
	s.setServingApprovalState(&state)
	logged := map[string]bool{} // the errors logged since the last successful round
	for {
		waiting, err := s.answerServingRound(ctx, &refused)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			clear(logged)
			s.setServingApprovalState(&ServingApprovalState{Waiting: waiting, Checked: time.Now()})
		case !logged[err.Error()] && !errors.Is(err, ErrNoCluster):
			s.Log.Warn("serving certificates of kubelets are not approved for now", "error", err)
			logged[err.Error()] = true
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(servingPollInterval):
		}
	}
}

// answerServingRound processes all pending requests, and the requests that arrive during the watch. It returns the
// number of requests that are still pending.
func (s *Service) answerServingRound(ctx context.Context, refused *servingRefusals) (int, error) {
	refused.prune()
	waiting := map[string]bool{}
	semaphore := make(chan struct{}, maxConcurrentApprovals)
	var answers sync.WaitGroup
	var failed atomic.Int64
	err := s.Cluster.ServingRequests(ctx, func(r ServingRequest) error {
		if _, known := refused.recheckAt[r.UID]; known {
			waiting[r.UID] = true
			return nil
		}
		facts, err := s.collectServingFacts(ctx, r)
		if err != nil {
			return err
		}
		refusal := checkServingRequest(r, facts)
		denied := CodeOf(refusal) == CodeRevoked
		if refusal != nil && refused.shouldLog(r.User, refusal) {
			s.Log.Warn("a kubelet's serving certificate is not approved", "request", r.Name, "user", clip(r.User), "denied", denied,
				"why", clip(refusal.Error()))
		}
		if refusal != nil && !denied {
			waiting[r.UID], refused.recheckAt[r.UID] = true, time.Now().Add(refusalRecheckInterval)
			return nil
		}
		semaphore <- struct{}{}
		answers.Go(func() {
			defer func() { <-semaphore }()
			switch answered, err := s.Cluster.AnswerServing(ctx, r, refusal); {
			case err != nil:
				failed.Add(1)
				s.Log.Warn("a request for a serving certificate could not be answered", "request", r.Name, "user", clip(r.User),
					"error", err)
			case answered && !denied:
				s.Log.Info("serving certificate approved", "request", r.Name, "user", clip(r.User))
			}
		})
		return nil
	})
	answers.Wait()
	return len(waiting) + int(failed.Load()), err
}

// collectServingFacts reads the data that checkServingRequest needs for a request. The data may be slightly stale.
func (s *Service) collectServingFacts(ctx context.Context, r ServingRequest) (servingFacts, error) {
	f := servingFacts{owners: map[netip.Addr][]string{}}
	name, addresses, err := r.validate()
	if err != nil {
		return f, nil // checkServingRequest refuses an invalid request regardless of the facts.
	}
	if err := s.checkStore(ctx); err != nil { // A store that lost data may be missing revocations.
		return f, err
	}
	if f.node, _, err = load[Node](ctx, s.Store, nodePrefix+name); err != nil {
		return f, err
	}
	_, given := s.specAddresses()[name]
	f.isControlPlane = s.isControlPlaneNode(name, f.node)
	f.isNameTaken = !f.isControlPlane && (s.isControlPlaneName(name) || (given && f.node.Pool != ""))
	if f.api, err = s.Cluster.APIServer(); err != nil {
		return f, clusterError(err)
	}
	if f.node.Pool != "" {
		service, _, _ := strings.Cut(name, ".")
		if f.serviceNamespaces, err = s.Cluster.ServiceNamespaces(ctx, service); err != nil {
			return f, clusterError(err)
		}
	}
	for _, address := range addresses {
		if _, known := f.owners[address]; known {
			continue
		}
		if f.owners[address], err = s.addressOwners(ctx, address); err != nil {
			return f, err
		}
		if !slices.Equal(f.owners[address], []string{name}) {
			break // Stop early: checkServingRequest refuses this IP address, and a request may list thousands.
		}
	}
	return f, nil
}
