package session

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/rendezvous/health"
)

// ErrWorse says that a run has done all its work, and that the cluster has a problem that it did not have before.
var ErrWorse = errors.New("all steps are done, but the cluster has a new problem")

// works holds a run to package health. A problem that it has found stops nothing, because the run may be its mend.
type works struct {
	find func(context.Context) ([]health.Finding, error)
	// before are the first findings, once known is true. An older rendezvous has none until the run has updated it.
	before []health.Finding
	known  bool
}

func (w *works) begin(ctx context.Context) (err error) {
	if w.find == nil {
		return nil
	}
	w.before, err = w.find(ctx)
	w.known = err == nil
	return err
}

// isBroken leaves out the mark of a broken machine, which the run reads itself.
func isBroken(f health.Finding) bool {
	return f.Level == health.Broken && f.About != health.AboutChange
}

func (s *Session) warnOfProblems(ctx context.Context, plan *Plan) {
	if err := s.works.begin(ctx); err != nil {
		plan.Warnings.Addf("", "cannot check the cluster's health: %v", err)
	}
	for _, f := range pick.Where(s.works.before, isBroken) {
		plan.Warnings.Add(f.Machine, f.Text)
	}
}

// isNew takes nothing for new on a machine that was dead, or that a pool has started or stopped meanwhile.
func (s *Session) isNew(f health.Finding) bool {
	explains := func(old health.Finding) bool {
		return old.Same(f) || (old.Machine == f.Machine && old.About == health.AboutNode)
	}
	counts := func(n *Node) bool { return n.Name == f.Machine && (n.inSpec || f.About != health.AboutNode) }
	isOld := s.hasMoved(f) || slices.ContainsFunc(s.works.before, explains)
	return !isOld && (f.Machine == "" || slices.ContainsFunc(s.Nodes(), counts))
}

// hasMoved reports whether a pod had its problem on another node before the run.
func (s *Session) hasMoved(f health.Finding) bool {
	return f.Movable && slices.ContainsFunc(s.works.before, func(old health.Finding) bool {
		return old.About == f.About && old.Machine != f.Machine
	})
}

// ProblemsOf returns what does not work on a machine. It is empty if that is not known, which the end of the run says.
func (s *Session) ProblemsOf(ctx context.Context, n *Node) []health.Finding {
	if !s.works.known {
		return nil
	}
	found, _ := s.works.find(ctx)
	return pick.Where(found, func(f health.Finding) bool { return isBroken(f) && f.Machine == n.Name && !s.hasMoved(f) })
}

// carryOut goes through the phases that change something, and checks the cluster afterwards.
func (s *Session) carryOut(ctx context.Context, phases []Phase) error {
	for _, p := range pick.Where(phases, func(p Phase) bool { return p.needed }) {
		if err := s.through(ctx, []Phase{p}); err != nil {
			return err
		}
		if !s.works.known && s.works.begin(ctx) == nil { // the plan has said why not
			for _, f := range pick.Where(s.works.before, isBroken) {
				s.Say("  warning: %s", f)
			}
		}
	}
	return s.through(ctx, []Phase{{"check", s.works.known, s.awaitWorks}})
}

// awaitWorks ends a run. It also waits for the pods that the run has started.
// Without a report it only warns, because the one rendezvous that this computer reaches may be the one that was removed.
func (s *Session) awaitWorks(ctx context.Context) error {
	var fresh []health.Finding
	err := s.Await(ctx, s.Timeout, func() error {
		found, err := s.works.find(ctx)
		if err != nil {
			return fmt.Errorf("whether the cluster works is not known: %w", err)
		}
		fresh = pick.Where(found, func(f health.Finding) bool { return (isBroken(f) || f.Level == health.Starting) && s.isNew(f) })
		var lines Lines
		for _, f := range fresh {
			lines.Add(f.Machine, f.Text)
		}
		return lines.AsError()
	})
	switch {
	case err == nil:
		return nil
	case slices.ContainsFunc(fresh, isBroken):
		return fmt.Errorf("%w: %w", ErrWorse, err)
	}
	s.Say("  warning: %v", err)
	return nil
}

// Resolves reports whether a pod of StartPod finds a name in the cluster's DNS. The machine's resolver runs inside the
// pod, so that it has the pod's resolv.conf.
func (s *Session) Resolves(ctx context.Context, pod, name string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, s.Stretched(90*time.Second))
	defer cancel()
	_, err := s.API.Exec(ctx, pod, []string{"/usr/bin/timeout", "15", "/usr/bin/getent", "ahostsv4", name}, nil)
	if errors.Is(err, kubeapi.ErrExit) {
		return false, nil
	}
	return err == nil, err
}
