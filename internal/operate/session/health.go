package session

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/rendezvous/health"
)

// ErrFinalCheckFailed says that a run has done all its work, and that its final check has not passed.
var ErrFinalCheckFailed = errors.New("all steps are done")

// healthTracker compares the cluster's health report with the one from before the run. Existing problems do not block
// the run, because it may fix them.
type healthTracker struct {
	readFindings func(context.Context) ([]health.Finding, error)

	mutex sync.Mutex
	// before has the findings of the first complete report. Until then, it has those of the first partial one.
	before              []health.Finding
	hasRead, isComplete bool
}

// read returns the findings, and an error if some may be missing. A rendezvous that is too old for a report is no
// error, because the run may be its update.
func (r *healthTracker) read(ctx context.Context) ([]health.Finding, error) {
	if r.readFindings == nil {
		return nil, nil
	}
	found, err := r.readFindings(ctx)
	found = pick.Where(found, func(f health.Finding) bool { return f.About != health.AboutReadError })
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if !r.hasRead || (!r.isComplete && err == nil) {
		r.before = found
		r.isComplete = err == nil
	}
	r.hasRead = true
	if errors.Is(err, health.ErrOutdatedRendezvous) && !r.isComplete {
		return found, nil
	}
	return found, err
}

func (r *healthTracker) existedBeforeRun(matches func(health.Finding) bool) bool {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return slices.ContainsFunc(r.before, matches)
}

// hasMovedFromOtherNode reports whether a pod had its problem on another node before the run.
func (r *healthTracker) hasMovedFromOtherNode(f health.Finding) bool {
	return f.Movable && r.existedBeforeRun(func(old health.Finding) bool { return old.About == f.About && old.Machine != f.Machine })
}

// isBrokenFinding leaves out the mark of a broken machine, which the run reads itself.
func isBrokenFinding(f health.Finding) bool {
	return f.Level == health.SeverityBroken && f.About != health.AboutChange
}

// warnOfProblems reads the first report, and writes its findings into the plan.
func (s *Session) warnOfProblems(ctx context.Context, plan *Plan) {
	var found []health.Finding
	err := s.Await(ctx, 3*s.PollInterval, func() (err error) {
		found, err = s.health.read(ctx)
		return err
	})
	switch {
	case err != nil:
		plan.Warnings.Addf(code.HealthUnknown, "", "cannot check the cluster's health: %v", err)
	case s.health.readFindings != nil && !s.health.isComplete:
		plan.Warnings.Addf(code.RendezvousOutdated, "", "cannot check the cluster's health: %v", health.ErrOutdatedRendezvous)
	}
	for _, f := range pick.Where(found, isBrokenFinding) {
		plan.Warnings.Add(f.Code, f.Machine, f.Text)
	}
}

// readHealth returns the findings that it could read, also with an InconclusiveError.
func (s *Session) readHealth(ctx context.Context) ([]health.Finding, error) {
	found, err := s.health.read(ctx)
	if err != nil {
		return found, s.ReportInconclusive(CheckHealth, err)
	}
	return found, nil
}

// Problems returns what is broken on the machines, by their names. It returns the problems that it could read, also
// with an InconclusiveError.
func (s *Session) Problems(ctx context.Context) (map[string][]health.Finding, error) {
	found, err := s.readHealth(ctx)
	problems := map[string][]health.Finding{}
	for _, f := range found {
		if isBrokenFinding(f) && !s.health.hasMovedFromOtherNode(f) {
			problems[f.Machine] = append(problems[f.Machine], f)
		}
	}
	return problems, err
}

// Overview returns nil if no rendezvous gives one.
func (s *Session) Overview(ctx context.Context) *health.Overview {
	if s.overview == nil {
		return nil
	}
	return s.overview(ctx)
}

// isNewFinding takes nothing for new on a machine that was dead, or that a pool has started or stopped meanwhile.
func (s *Session) isNewFinding(f health.Finding) bool {
	explains := func(old health.Finding) bool {
		return old.HasSameCause(f) || (old.Machine == f.Machine && old.About == health.AboutNode)
	}
	counts := func(n *Node) bool { return n.Name == f.Machine && (n.isInSpec || f.About != health.AboutNode) }
	isOld := s.health.hasMovedFromOtherNode(f) || s.health.existedBeforeRun(explains)
	return !isOld && (f.Machine == "" || slices.ContainsFunc(s.Nodes(), counts))
}

// executeWork goes through the phases that change something, and checks the cluster afterwards.
func (s *Session) executeWork(ctx context.Context, work Work) error {
	for _, p := range pick.Where(work.Phases(), func(p Phase) bool { return p.needed }) {
		if err := s.runPhases(ctx, []Phase{p}); err != nil {
			return err
		}
		s.warnOfUnlistedProblems(ctx)
	}
	check := func(ctx context.Context) error {
		if err := s.checkAtEnd(ctx, work); err != nil {
			return fmt.Errorf("%w, but %w", ErrFinalCheckFailed, err)
		}
		return nil
	}
	return s.runPhases(ctx, []Phase{{"check", s.health.readFindings != nil || work.Check != nil, check}})
}

// warnOfUnlistedProblems prints the existing problems that the plan could not list, as before an update of the rendezvous.
func (s *Session) warnOfUnlistedProblems(ctx context.Context) {
	if s.health.isComplete {
		return
	}
	if found, err := s.health.read(ctx); err == nil {
		for _, f := range pick.Where(found, isBrokenFinding) {
			s.Progressf("  warning: %s", f)
		}
	}
}

// podStartupPolls is how long package health calls a pod starting, and a little more. Then the pod is Ready or broken.
const podStartupPolls = 7 * 60

func (s *Session) checkAtEnd(ctx context.Context, work Work) error {
	if work.Check != nil {
		if err := work.Check(ctx); err != nil {
			return err
		}
	}
	var starting PlanLines
	return s.Await(ctx, max(s.Timeout, podStartupPolls*s.PollInterval), func() error {
		err := s.Await(ctx, s.Timeout, func() error {
			found, unknown := s.readHealth(ctx)
			starting = s.newFindingLines(found, func(f health.Finding) bool { return f.Level == health.SeverityStarting })
			if broken := s.newFindingLines(found, isBrokenFinding); len(broken) > 0 {
				return fmt.Errorf("the cluster has a new problem: %w", broken.AsError())
			}
			return unknown
		})
		if err != nil {
			return Permanent(err)
		}
		if len(starting) > 0 {
			return s.ReportInconclusive(CheckHealth, starting.AsError())
		}
		return nil
	})
}

func (s *Session) newFindingLines(found []health.Finding, counts func(health.Finding) bool) (lines PlanLines) {
	for _, f := range found {
		if counts(f) && s.isNewFinding(f) {
			lines.Add(f.Code, f.Machine, f.Text)
		}
	}
	return lines
}
