package online

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"muster/internal/base/problem"
)

// weight is what a gap means for a machine.
type weight int

const (
	// likely is a gap that something unknown to gen may fill.
	likely weight = iota
	// harmful is a gap with which the machine can still become Ready.
	harmful
	// fatal is a gap that keeps a machine with a publisher's image from becoming Ready.
	fatal
)

// gap is something that a machine will not get.
type gap struct {
	at            problem.At
	weight        weight
	what, instead string
}

// report collects what a run finds. Its methods may be called from many goroutines.
type report struct {
	problems   *problem.List
	beforeBoot bool

	access sync.Mutex
	// gaps has the severity of each gap, which is the worst of all machines.
	gaps map[problem.Problem]problem.Severity
	// silent has what was not checked, by the host that gave no answer.
	silent map[string]map[string]unanswered
	// good has the names of what is in order, by their kind.
	good    map[kind]map[string]bool
	notices map[problem.Problem]bool
}

type unanswered struct {
	at problem.At
	*silence
}

type kind int

const (
	goodKey kind = iota
	goodSource
	goodPackage
	goodImage
	goodFile
)

func newReport(problems *problem.List, beforeBoot bool) *report {
	return &report{problems: problems, beforeBoot: beforeBoot, gaps: map[problem.Problem]problem.Severity{},
		silent: map[string]map[string]unanswered{}, good: map[kind]map[string]bool{}, notices: map[problem.Problem]bool{}}
}

func (r *report) found(k kind, name string) {
	r.access.Lock()
	defer r.access.Unlock()
	if r.good[k] == nil {
		r.good[k] = map[string]bool{}
	}
	r.good[k][name] = true
}

// cannotCheck tells of something that no server could be asked for.
func (r *report) cannotCheck(at problem.At, format string, args ...any) {
	r.access.Lock()
	defer r.access.Unlock()
	r.notices[problem.Problem{Severity: problem.Notice, At: at, Message: "not checked: " + fmt.Sprintf(format, args...)}] = true
}

// lacks reports a gap of a machine.
func (m *machine) lacks(g gap) {
	severity := problem.Error
	isCertain := g.weight == fatal && !m.OwnImage && !m.runsOwnCode()
	if g.weight == likely || (m.beforeBoot && !isCertain) {
		severity = problem.Warning
	}
	p := problem.Problem{At: g.at, Message: g.what, Instead: g.instead}
	m.access.Lock()
	defer m.access.Unlock()
	if before, known := m.gaps[p]; !known || severity < before {
		m.gaps[p] = severity
	}
}

// failed reports that asking for g.what has ended with err, which may be no answer at all.
func (m *machine) failed(g gap, err error) {
	var none *silence
	if errors.As(err, &none) {
		m.noAnswer(g.at, g.what, none)
		return
	}
	if errors.As(err, new(doubt)) {
		g.weight = likely
	}
	g.what += ": " + err.Error()
	m.lacks(g)
}

// doubt is an answer that the machines need not get too, or that gen cannot read.
type doubt struct{ error }

func (d doubt) Unwrap() error { return d.error }

func doubtf(format string, args ...any) error { return doubt{fmt.Errorf(format, args...)} }

// isUnknown reports whether an error leaves open what the machines will get.
func isUnknown(err error) bool { return isSilence(err) || errors.As(err, new(doubt)) }

func isSilence(err error) bool { return errors.As(err, new(*silence)) }

func (r *report) noAnswer(at problem.At, what string, none *silence) {
	if none.inside {
		r.cannotCheck(at, "%s, because only the machines reach %s", what, none.host)
		return
	}
	r.access.Lock()
	defer r.access.Unlock()
	if r.silent[none.host] == nil {
		r.silent[none.host] = map[string]unanswered{}
	}
	r.silent[none.host][what] = unanswered{at, none}
}

// finish writes the problems, with one warning for each host that gave no answer.
func (r *report) finish() Summary {
	for p, severity := range r.gaps {
		p.Severity = severity
		r.problems.Add(p)
	}
	for host, things := range r.silent {
		names := slices.Sorted(maps.Keys(things))
		first := things[names[0]]
		r.problems.Warnf(first.at, first.instead, "no answer from %s (%s), so gen has not checked %s",
			host, first.why, problem.Names(names))
	}
	if !r.beforeBoot {
		for p := range r.notices {
			r.problems.Add(p)
		}
	}
	return Summary{Keys: len(r.good[goodKey]), Sources: len(r.good[goodSource]), Packages: len(r.good[goodPackage]),
		Images: len(r.good[goodImage]), Files: len(r.good[goodFile]), Unchecked: len(r.silent) + len(r.notices)}
}
