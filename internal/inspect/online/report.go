package online

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"muster/internal/base/problem"
)

// findingImpact describes how seriously a failed download affects a machine.
type findingImpact int

const (
	// impactUncertain means that the machine may still get the download in a way that gen cannot see.
	impactUncertain findingImpact = iota
	// impactDegraded means that the download fails, but the Node can still become Ready.
	impactDegraded
	// impactFatal means that a machine with an upstream OS image cannot become Ready.
	impactFatal
)

// finding describes a download that is expected to fail on a machine.
type finding struct {
	at              problem.At
	impact          findingImpact
	subject, advice string
}

// findingCollector collects the results of a check. It is safe for concurrent use.
type findingCollector struct {
	problems   *problem.List
	beforeBoot bool

	mutex sync.Mutex
	// findings maps each problem to its highest severity across all machines.
	findings map[problem.Problem]problem.Severity
	// uncheckedByHost holds the items that could not be checked, grouped by the host that did not respond.
	uncheckedByHost map[string]map[string]uncheckedItem
	// verified holds the names of the items that passed the check, by kind.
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

// reportNotChecked records a notice about an item that cannot be checked from this computer.
func (r *findingCollector) reportNotChecked(at problem.At, format string, args ...any) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.notices[problem.Problem{Severity: problem.Notice, At: at, Message: "not checked: " + fmt.Sprintf(format, args...)}] = true
}

// reportFinding records a finding as an error or a warning, depending on its impact on this machine.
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

// reportFailure records that the request for g.subject failed with err. If the server did not respond, the item is
// recorded as unchecked.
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

// inconclusiveError is a failure that may not affect the machines: they may get a different response, or be able to
// parse a response that gen cannot.
type inconclusiveError struct{ error }

func (d inconclusiveError) Unwrap() error { return d.error }

func inconclusiveErrorf(format string, args ...any) error {
	return inconclusiveError{fmt.Errorf(format, args...)}
}

// isInconclusive reports whether an error leaves it unknown whether the download would work on the machines.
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

// finish adds the collected problems to the problem list, with one warning per unresponsive host, and returns the
// summary.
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
