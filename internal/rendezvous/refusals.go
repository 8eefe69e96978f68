package rendezvous

import (
	"maps"
	"time"
)

// A refused machine asks again within five minutes. The refusals are few, and only in memory, because machines choose their names.
const (
	refusalsLast = 6 * time.Minute
	maxRefusals  = 20
)

type refusedEnrolment struct {
	why string
	at  time.Time
}

// noteEnrolment remembers a refusal that only a person can end.
func (s *Service) noteEnrolment(name string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forgetOldRefusals()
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

func (s *Service) forgetOldRefusals() {
	maps.DeleteFunc(s.refusals, func(_ string, r refusedEnrolment) bool { return s.now().Sub(r.at) > refusalsLast })
}

// Refusals says why this control plane has refused machines of pools in the last minutes, by their names.
func (s *Service) Refusals() map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forgetOldRefusals()
	all := map[string]string{}
	for name, r := range s.refusals {
		all[name] = r.why
	}
	return all
}
