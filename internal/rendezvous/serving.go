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
	// servingPause is the pause between two calls of Cluster.ServingRequests, also after one that failed.
	servingPause = 5 * time.Second
	// servingAnswers is how many answers are sent at the same time. If a thousand workers join at once, the API server
	// has other work too.
	servingAnswers = 8
	// refusedFor is how long a refused request is not looked at again. A kubelet makes a new one every 15 minutes, and
	// Kubernetes keeps each for a day.
	refusedFor = 5 * time.Minute
	// loggedFor is how long a reason is not logged again for a node, counted from the last request that had it.
	loggedFor = time.Hour
)

// ServingState says how the approval of serving certificates goes on this control plane.
type ServingState struct {
	// Waiting is the number of requests that nobody has answered.
	Waiting int
	// Checked is when all requests were last looked at, zero if that never succeeded.
	Checked time.Time
}

// Serving returns the state of the approvals, or nil if AnswerServingRequests does not run.
func (s *Service) Serving() *ServingState {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.serving
}

func (s *Service) setServing(state *ServingState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.serving = state
}

// refusals are the requests that were refused lately. They forget what is old.
type refusals struct {
	again  map[string]time.Time // by the request's UID: when it is looked at again
	logged map[string]time.Time // by node and reason: when it may be logged again
}

func (r *refusals) forget() {
	now := time.Now()
	for _, m := range []map[string]time.Time{r.again, r.logged} {
		maps.DeleteFunc(m, func(_ string, until time.Time) bool { return now.After(until) })
	}
}

// isNew reports whether this reason has to be logged for this user.
func (r *refusals) isNew(user string, reason error) bool {
	key := user + " " + reason.Error()
	_, logged := r.logged[key]
	r.logged[key] = time.Now().Add(loggedFor)
	return !logged
}

// AnswerServingRequests approves the serving certificates of kubelets until ctx ends. All control planes do this at
// the same time. If another one was faster, nothing changes.
func (s *Service) AnswerServingRequests(ctx context.Context) {
	refused := refusals{again: map[string]time.Time{}, logged: map[string]time.Time{}}
	state := ServingState{}
	s.setServing(&state)
	logged := map[string]bool{} // the errors since the last round that succeeded
	for {
		waiting, err := s.answerServing(ctx, &refused)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			clear(logged)
			s.setServing(&ServingState{Waiting: waiting, Checked: time.Now()})
		case !logged[err.Error()] && !errors.Is(err, ErrNoCluster):
			s.Log.Warn("serving certificates of kubelets are not approved for now", "error", err)
			logged[err.Error()] = true
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(servingPause):
		}
	}
}

// answerServing looks at all requests once, and at those that come meanwhile. It returns how many still wait.
func (s *Service) answerServing(ctx context.Context, refused *refusals) (int, error) {
	refused.forget()
	waiting := map[string]bool{}
	places := make(chan struct{}, servingAnswers)
	var answers sync.WaitGroup
	var failed atomic.Int64
	err := s.Cluster.ServingRequests(ctx, func(r ServingRequest) error {
		if _, known := refused.again[r.UID]; known {
			waiting[r.UID] = true
			return nil
		}
		facts, err := s.servingFacts(ctx, r)
		if err != nil {
			return err
		}
		refusal := decide(r, facts)
		denied := CodeOf(refusal) == CodeRevoked
		if refusal != nil && refused.isNew(r.User, refusal) {
			s.Log.Warn("a kubelet's serving certificate is not approved", "request", r.Name, "user", clip(r.User), "denied", denied,
				"why", clip(refusal.Error()))
		}
		if refusal != nil && !denied {
			waiting[r.UID], refused.again[r.UID] = true, time.Now().Add(refusedFor)
			return nil
		}
		places <- struct{}{}
		answers.Go(func() {
			defer func() { <-places }()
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

// servingFacts collects what decide needs for this request. These are reads, so they may be old for a moment.
func (s *Service) servingFacts(ctx context.Context, r ServingRequest) (servingFacts, error) {
	f := servingFacts{owners: map[netip.Addr][]string{}}
	name, addresses, err := r.node()
	if err != nil {
		return f, nil // decide refuses it whatever the facts are
	}
	if err := s.checkStore(ctx); err != nil { // a store that lost data may not know who is revoked
		return f, err
	}
	if f.node, _, err = load[Node](ctx, s.Store, nodePrefix+name); err != nil {
		return f, err
	}
	_, given := s.addresses()[name]
	f.plane = s.isPlane(name, f.node)
	f.taken = !f.plane && (s.isControlPlane(name) || (given && f.node.Pool != ""))
	if f.api, err = s.Cluster.APIServer(); err != nil {
		return f, clusterError(err)
	}
	if f.node.Pool != "" {
		service, _, _ := strings.Cut(name, ".")
		if f.services, err = s.Cluster.ServiceNamespaces(ctx, service); err != nil {
			return f, clusterError(err)
		}
	}
	for _, address := range addresses {
		if _, known := f.owners[address]; known {
			continue
		}
		if f.owners[address], err = s.owners(ctx, address); err != nil {
			return f, err
		}
		if !slices.Equal(f.owners[address], []string{name}) {
			break // decide refuses this address, and a request may have thousands
		}
	}
	return f, nil
}
