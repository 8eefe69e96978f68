package online

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"muster/internal/base/problem"
)

// findingImpact is what a gap means for a machine.
type findingImpact int

const (
	// impactUncertain is a gap that something unknown to gen may fill.
	impactUncertain findingImpact = iota
	// impactDegraded is a gap with which the machine can still become Ready.
	impactDegraded
	// impactFatal is a gap that keeps a machine with a publisher's image from becoming Ready.
	impactFatal
)

// finding is something that a machine will not get.
type finding struct {
	at              problem.At
	impact          findingImpact
	subject, advice string
}

// findingCollector collects what a run finds. Its methods may be called from many goroutines.
type findingCollector struct {
	problems   *problem.List
	beforeBoot bool

	mutex sync.Mutex
	// findings has the severity of each gap, which is the worst of all machines.
	findings map[problem.Problem]problem.Severity
	// uncheckedByHost has what was not checked, by the host that gave no answer.
	uncheckedByHost map[string]map[string]uncheckedItem
	// verified has the names of what is in order, by their kind.
	verified map[artifactKind]map[string]bool
	notices  map[problem.Problem]bool
}

type uncheckedItem struct {
	at problem.At
	*noAnswerError
}

type artifactKind int

const (
	artifactKey artifactKind = iota
	artifactSource
	artifactPackage
	artifactImage
	artifactFile
)

func newFindingCollector(problems *problem.List, beforeBoot bool) *findingCollector {
	return &findingCollector{problems: problems, beforeBoot: beforeBoot, findings: map[problem.Problem]problem.Severity{},
		uncheckedByHost: map[string]map[string]uncheckedItem{}, verified: map[artifactKind]map[string]bool{},
		notices: map[problem.Problem]bool{}}
}

func (r *findingCollector) recordVerified(k artifactKind, name string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.verified[k] == nil {
		r.verified[k] = map[string]bool{}
	}
	r.verified[k][name] = true
}

// reportNotChecked tells of something that no server could be asked for.
func (r *findingCollector) reportNotChecked(at problem.At, format string, args ...any) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.notices[problem.Problem{Severity: problem.Notice, At: at, Message: "not checked: " + fmt.Sprintf(format, args...)}] = true
}

// reportFinding reports a gap of a machine.
func (m *machineCheck) reportFinding(g finding) {
	severity := problem.Error
	isCertain := g.impact == impactFatal && !m.CustomImage && !m.runsUserCode()
	if g.impact == impactUncertain || (m.beforeBoot && !isCertain) {
		severity = problem.Warning
	}
	p := problem.Problem{At: g.at, Message: g.subject, Instead: g.advice}
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if before, known := m.findings[p]; !known || severity < before {
		m.findings[p] = severity
	}
}

// reportFailure reports that asking for g.what has ended with err, which may be no answer at all.
func (m *machineCheck) reportFailure(g finding, err error) {
	var noAnswer *noAnswerError
	if errors.As(err, &noAnswer) {
		m.recordNoAnswer(g.at, g.subject, noAnswer)
		return
	}
	if errors.As(err, new(inconclusiveError)) {
		g.impact = impactUncertain
	}
	g.subject += ": " + err.Error()
	m.reportFinding(g)
}

// inconclusiveError is an answer that the machines need not get too, or that gen cannot read.
type inconclusiveError struct{ error }

func (d inconclusiveError) Unwrap() error { return d.error }

func inconclusiveErrorf(format string, args ...any) error {
	return inconclusiveError{fmt.Errorf(format, args...)}
}

// isInconclusive reports whether an error leaves open what the machines will get.
func isInconclusive(err error) bool { return isNoAnswer(err) || errors.As(err, new(inconclusiveError)) }

func isNoAnswer(err error) bool { return errors.As(err, new(*noAnswerError)) }

func (r *findingCollector) recordNoAnswer(at problem.At, what string, none *noAnswerError) {
	if none.isClusterHost {
		r.reportNotChecked(at, "%s, because only the machines reach %s", what, none.host)
		return
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.uncheckedByHost[none.host] == nil {
		r.uncheckedByHost[none.host] = map[string]uncheckedItem{}
	}
	r.uncheckedByHost[none.host][what] = uncheckedItem{at, none}
}

// finish writes the problems, with one warning for each host that gave no answer.
func (r *findingCollector) finish() Summary {
	for p, severity := range r.findings {
		p.Severity = severity
		r.problems.Add(p)
	}
	for host, things := range r.uncheckedByHost {
		names := slices.Sorted(maps.Keys(things))
		first := things[names[0]]
		r.problems.Warnf(first.at, first.advice, "no answer from %s (%s), so gen has not checked %s",
			host, first.reason, problem.Names(names))
	}
	if !r.beforeBoot {
		for p := range r.notices {
			r.problems.Add(p)
		}
	}
	return Summary{Keys: len(r.verified[artifactKey]), Sources: len(r.verified[artifactSource]), Packages: len(r.verified[artifactPackage]),
		Images: len(r.verified[artifactImage]), Files: len(r.verified[artifactFile]), Unchecked: len(r.uncheckedByHost) + len(r.notices)}
}
