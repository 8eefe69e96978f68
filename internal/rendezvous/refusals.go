package rendezvous

import (
	"maps"
	"time"
)

// These constants limit the refused enrolments that are remembered. A refused machine retries within five minutes.
// Refusals are capped and kept only in memory, because machines choose their own names.
const (
	refusalRetention = 6 * time.Minute
	maxRefusals      = 20
)

type refusedEnrolment struct {
	why string
	at  time.Time
}

// recordEnrolmentResult remembers a refused enrolment if the user has to act on the refusal. A successful enrolment
// clears the entry.
func (s *Service) recordEnrolmentResult(name string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pruneRefusals()
	if err == nil {
		delete(s.refusals, name)
		return
	}
	if code := CodeOf(err); code != CodeForbidden && code != CodeRevoked && code != CodeClosed {
		return
	}
	if s.refusals == nil {
		s.refusals = map[string]refusedEnrolment{}
	}
	if _, known := s.refusals[name]; known || len(s.refusals) < maxRefusals {
		s.refusals[name] = refusedEnrolment{clip(err.Error()), s.now()}
	}
}

func (s *Service) pruneRefusals() {
	maps.DeleteFunc(s.refusals, func(_ string, r refusedEnrolment) bool { return s.now().Sub(r.at) > refusalRetention })
}

// RecentRefusals returns the reasons why this control plane has recently refused pool machines, by machine name.
func (s *Service) RecentRefusals() map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pruneRefusals()
	all := map[string]string{}
	for name, r := range s.refusals {
		all[name] = r.why
	}
	return all
}
