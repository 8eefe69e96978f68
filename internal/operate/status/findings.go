package status

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/health"
)

// CheckResults holds the results of the cluster health checks, from all control planes and from probe pods.
type CheckResults struct {
	Reports []health.Report
	// OutdatedControlPlanes lists the control planes whose rendezvous is too old to run the checks. Failures holds the
	// error of every other control plane that sent no report.
	OutdatedControlPlanes []string
	Failures              map[string]error
	// ProbeRan is true if probe pods were started. ProbeFindings holds their findings.
	ProbeRan      bool
	ProbeFindings []health.Finding
}

// ReadError returns the reason why no control plane could read the cluster's objects. It returns nil if at least one
// could.
func (c CheckResults) ReadError() error {
	switch {
	case slices.ContainsFunc(c.Reports, func(r health.Report) bool { return r.Read }):
		return nil
	case len(c.OutdatedControlPlanes) > 0:
		return health.ErrOutdatedRendezvous
	case len(c.Reports) > 0:
		return errors.New("no API server is ready")
	}
	return errors.New("no rendezvous has given a report")
}

// CanRunProbePods reports whether probe pods are worth starting. During a cluster-wide outage they would only confirm
// the outage, and slowly.
func (c CheckResults) CanRunProbePods() bool {
	isOutage := func(f health.Finding) bool {
		return f.Level == health.SeverityBroken && (f.Machine == "" || c.ReadError() != nil)
	}
	return !slices.ContainsFunc(health.Merge(c.Reports), isOutage)
}

func (c CheckResults) findings() []health.Finding {
	return append(health.Merge(c.Reports), c.ProbeFindings...)
}

// hasAPIFinding reports whether a control plane's report already has a finding about its local API server or the API
// endpoint.
func (c CheckResults) hasAPIFinding(node string) bool {
	return slices.ContainsFunc(c.Reports, func(r health.Report) bool { return r.Node == node && len(r.Local) > 0 })
}

func isBrokenByChange(f health.Finding) bool {
	return f.About == health.AboutChange && f.Level == health.SeverityBroken
}

func (c CheckResults) hasFinding(level health.Severity, machine, about string) bool {
	return slices.ContainsFunc(c.findings(), func(f health.Finding) bool {
		return f.Level == level && f.Machine == machine && f.About == about
	})
}

// checkBrokenChanges reports the machines that gen apply has broken. It does not suppress their other problems,
// because these show what the change broke.
func (c *problemCollector) checkBrokenChanges() {
	for _, f := range pick.Where(c.Checks.findings(), isBrokenByChange) {
		c.add(f.Code, f.Machine, "%s", f.Text)
	}
}

func (c *problemCollector) addHealthFindings() {
	for _, f := range c.Checks.findings() {
		isCordon := f.About == health.AboutChange && c.Marks[f.Machine].Cordoned
		if f.IsProblem() && !isBrokenByChange(f) && !isCordon && !c.hasRootCause[f.Machine] && !c.mayBeUnreachable(f.Machine) {
			c.add(f.Code, f.Machine, "%s", f.Text)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.Checks.Failures)) {
		c.addRootCause(code.HealthUnknown, name,
			"it has not checked the cluster: %v; try again, or see journalctl -u muster-rendezvous there",
			c.Checks.Failures[name])
	}
	for _, r := range c.Checks.Reports {
		for _, name := range slices.Sorted(maps.Keys(r.Refused)) {
			if !c.hasNode(name) {
				c.addRootCause(code.JoinRefused, name, "%s", c.describeJoinRefusal(name, r.Refused[name]))
			}
		}
	}
}

func (c *problemCollector) describeJoinRefusal(name, refusal string) string {
	if c.nodeRecord(name).Revoked {
		return "it asks to join, and its name is revoked; power it off, or run " + c.Hints.Quoted("reopen", name)
	}
	for _, prefix := range []rendezvous.Code{rendezvous.CodeForbidden, rendezvous.CodeRevoked, rendezvous.CodeClosed} {
		refusal = strings.TrimPrefix(refusal, string(prefix)+": ")
	}
	return "it asks to join, and is refused: " + refusal
}

// Notes returns informational messages: findings that are not cluster problems, and the checks that did not run.
func (v ClusterView) Notes() []Problem {
	notes := append([]Problem{}, v.maintenanceNotes()...)
	for _, f := range v.Checks.findings() {
		if !f.IsProblem() {
			notes = append(notes, Problem{f.Machine, f.Code, f.Text})
		}
	}
	if err := v.Checks.ReadError(); err != nil && !errors.Is(err, health.ErrOutdatedRendezvous) {
		const unread = "the Leases, pressure conditions, pods, workloads and webhooks were not read, because "
		notes = append(notes, Problem{"", code.HealthUnknown, unread + err.Error()})
	}
	if !v.isTooOutdatedToJudge() {
		notes = append(notes, v.outdatedRendezvous()...)
	}
	return append(notes, Problem{"", code.NotTested, "not tested: " + v.Checks.describeUntested()})
}

// runNotes returns the notes about the runs of gen apply and gen remove.
func (v ClusterView) runNotes() (notes []Problem) {
	for _, f := range v.Checks.findings() {
		if f.ReportsOperation() && !f.IsProblem() {
			notes = append(notes, Problem{f.Machine, f.Code, f.Text})
		}
	}
	return notes
}

func (c CheckResults) describeUntested() string {
	const never = "image pulls, volumes, external traffic and DNS names, and whether your workloads answer"
	switch {
	case c.ProbeRan:
		return "IPv6, " + never
	case !c.CanRunProbePods():
		return "the pod network, cluster DNS and firewall rules (fix the problems first), " + never
	}
	return "the pod network, cluster DNS and firewall rules (add -pods), " + never
}
