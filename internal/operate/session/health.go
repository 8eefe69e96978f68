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

// ErrFinalCheckFailed means that a run has completed all its phases, but its final check has not passed.
var ErrFinalCheckFailed = errors.New("all steps are done")

// healthTracker compares the cluster's health report with the report from before the run. Existing problems do not
// block the run, because the run may fix them.
type healthTracker struct {
	readFindings func(context.Context) ([]health.Finding, error)

	mutex sync.Mutex
	// before holds the findings of the first complete report. Until a report is complete, it holds the findings of the
	// first partial report.
	before              []health.Finding
	hasRead, isComplete bool
}

// read returns the current findings, and an error if they may be incomplete. A rendezvous that is too old to provide a
// report is not an error, because this run may update it.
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

// hasMovedFromOtherNode reports whether a finding is about a pod that had the same problem on another node before the
// run.
func (r *healthTracker) hasMovedFromOtherNode(f health.Finding) bool {
	return f.Movable && r.existedBeforeRun(func(old health.Finding) bool { return old.About == f.About && old.Machine != f.Machine })
}

// isBrokenFinding reports whether a finding has the level Broken. It excludes the finding for a machine that gen has
// marked broken, because the run reads that mark itself.
func isBrokenFinding(f health.Finding) bool {
	return f.Level == health.SeverityBroken && f.About != health.AboutChange
}

// warnOfProblems reads the initial health report, and adds its problems to the plan as warnings.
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
	for _, f := range pick.Where(found, s.isProblemInService) {
		plan.Warnings.Add(f.Code, f.Machine, f.Text)
	}
}

// readHealth returns the current findings. If the report is incomplete, it returns the available findings together
// with an InconclusiveError.
func (s *Session) readHealth(ctx context.Context) ([]health.Finding, error) {
	found, err := s.health.read(ctx)
	if err != nil {
		return found, s.ReportInconclusive(CheckHealth, err)
	}
	return found, nil
}

// Problems returns the Broken findings, by machine name. If the report is incomplete, it returns the available
// findings together with an InconclusiveError.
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

// Overview returns the cluster's health overview, or nil if no rendezvous provides one.
func (s *Session) Overview(ctx context.Context) *health.Overview {
	if s.overview == nil {
		return nil
	}
	return s.overview(ctx)
}

// isNewFinding reports whether a finding has appeared during the run. It ignores machines that were already down or
// are under maintenance, and pool machines that have started or stopped during the run.
func (s *Session) isNewFinding(f health.Finding) bool {
	explains := func(old health.Finding) bool {
		return old.HasSameCause(f) || (old.Machine == f.Machine && old.About == health.AboutNode)
	}
	counts := func(n *Node) bool {
		return n.Name == f.Machine && !n.IsUnderMaintenance() && (n.isInSpec || f.About != health.AboutNode)
	}
	isOld := s.health.hasMovedFromOtherNode(f) || s.health.existedBeforeRun(explains)
	return !isOld && (f.Machine == "" || slices.ContainsFunc(s.Nodes(), counts))
}

// executeWork runs the phases, and then the final check.
func (s *Session) executeWork(ctx context.Context, work Work, phases []Phase) error {
	// The start is recorded after the backup, or else a cluster restored from it would report this run as killed.
	afterBackup := slices.IndexFunc(phases, Phase.isBackup) + 1
	for i, p := range phases {
		if i == afterBackup {
			s.recordStart(ctx)
		}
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

// warnOfUnlistedProblems prints the existing problems that the plan could not list, for example because the rendezvous
// had to be updated first.
func (s *Session) warnOfUnlistedProblems(ctx context.Context) {
	if s.health.isComplete {
		return
	}
	if found, err := s.health.read(ctx); err == nil {
		for _, f := range pick.Where(found, s.isProblemInService) {
			s.Warnf(f.Code, f.Machine, "%s", f.Text)
		}
	}
}

// podStartupPolls is how many poll intervals the final check waits for starting pods. This is slightly longer than
// package health reports a pod as starting, so the pod is then either Ready or broken.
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
