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
	// servingPollInterval is the pause between two calls of Cluster.ServingRequests, also after one that failed.
	servingPollInterval = 5 * time.Second
	// maxConcurrentApprovals is how many answers are sent at the same time. If a thousand workers join at once, the API server
	// has other work too.
	maxConcurrentApprovals = 8
	// refusalRecheckInterval is how long a refused request is not looked at again. A kubelet makes a new one every 15 minutes, and
	// Kubernetes keeps each for a day.
	refusalRecheckInterval = 5 * time.Minute
	// refusalLogInterval is how long a reason is not logged again for a node, counted from the last request that had it.
	refusalLogInterval = time.Hour
)

// ServingApprovalState says how the approval of serving certificates goes on this control plane.
type ServingApprovalState struct {
	// Waiting is the number of requests that nobody has answered.
	Waiting int
	// Checked is when all requests were last looked at, zero if that never succeeded.
	Checked time.Time
}

// ServingApprovalState returns the state of the approvals, or nil if AnswerServingRequests does not run.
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

// servingRefusals are the requests that were refused lately. They forget what is old.
type servingRefusals struct {
	recheckAt  map[string]time.Time // by the request's UID: when it is looked at again
	logAgainAt map[string]time.Time // by node and reason: when it may be logged again
}

func (r *servingRefusals) prune() {
	now := time.Now()
	for _, m := range []map[string]time.Time{r.recheckAt, r.logAgainAt} {
		maps.DeleteFunc(m, func(_ string, until time.Time) bool { return now.After(until) })
	}
}

// shouldLog reports whether this reason has to be logged for this user.
func (r *servingRefusals) shouldLog(user string, reason error) bool {
	key := user + " " + reason.Error()
	_, logged := r.logAgainAt[key]
	r.logAgainAt[key] = time.Now().Add(refusalLogInterval)
	return !logged
}

// AnswerServingRequests approves the serving certificates of kubelets until ctx ends. All control planes do this at
// the same time. If another one was faster, nothing changes.
func (s *Service) AnswerServingRequests(ctx context.Context) {
	refused := servingRefusals{recheckAt: map[string]time.Time{}, logAgainAt: map[string]time.Time{}}
	state := ServingApprovalState{}
	s.setServingApprovalState(&state)
	logged := map[string]bool{} // the errors since the last round that succeeded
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

// answerServingRound looks at all requests once, and at those that come meanwhile. It returns how many still wait.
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

// collectServingFacts collects what decide needs for this request. These are reads, so they may be old for a moment.
func (s *Service) collectServingFacts(ctx context.Context, r ServingRequest) (servingFacts, error) {
	f := servingFacts{owners: map[netip.Addr][]string{}}
	name, addresses, err := r.validate()
	if err != nil {
		return f, nil // decide refuses it whatever the facts are
	}
	if err := s.checkStore(ctx); err != nil { // a store that lost data may not know who is revoked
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
			break // decide refuses this address, and a request may have thousands
		}
	}
	return f, nil
}
