package apply

import (
	"cmp"
	"os"
	"os/user"
	"slices"
	"strings"
	"time"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/base/problem"
	"muster/internal/operate/apply/change"
	"muster/internal/rendezvous"
)

// These limits on the run history keep the cluster's record small enough for a ConfigMap.
const (
	maxRecordedRuns   = 50
	maxReplacedValues = 10_000
)

// valueChange is a setting, file or add-on whose value this run changes. The run history is built from these changes.
type valueChange struct {
	machine, title string
	// subject identifies the changed item, and is stable across runs. was and is are the old and new values, and may
	// be secrets.
	subject, was, is string
	// hostsSubject is the history's key for the machine's /etc/hosts, whose entries show which runs added or removed
	// nodes. It is set if the change drops a node from a list of nodes. The list may then equal its value from before
	// that node was added, which must not be reported as a revert. Above plan.MaxHosts nodes the file lists no other
	// workers, so a worker's removal may get a needless warning.
	hostsSubject string
	// isApproved is true if -overwrite names the access that the change grants, so that a revert needs no warning.
	isApproved bool
}

// historyChecker compares a plan with the cluster's earlier runs, to detect reverted changes.
type historyChecker struct{ *planDraft }

func (r *runRequest) saltedDigest(kind string, texts ...string) string {
	return rendezvous.Salt(r.Salt).Digest(kind, texts...)
}

func (r *runRequest) historyValueID(part, value string) string {
	return rendezvous.Salt(r.Salt).Mark(part, value)
}

// machineValueChanges returns a machine's differences as valueChanges. It omits Muster's scripts, units and binary,
// which are derived from the other settings and from gen's version. It also omits repairs that change no value.
func (h *historyChecker) machineValueChanges(m *comparedMachine) (edits []valueChange) {
	losesRemovedNode := slices.ContainsFunc(h.Revoked, func(name string) bool {
		return change.LookUpInHosts(name, m.Observed[hostsFile]) != nil &&
			change.LookUpInHosts(name, string(m.Files[hostsFile].Contents)) == nil
	})
	for _, d := range m.Differences {
		if d.Name == "Muster's files" || d.Name == "rendezvous binary" || d.Old == d.New {
			continue
		}
		e := valueChange{machine: m.Name, title: m.Title(d), subject: m.historySubject(d.Key), was: d.Old, is: d.New,
			isApproved: h.isApprovedGrant(m, d)}
		if losesRemovedNode && containsNodeAddresses(d) {
			e.hostsSubject = m.historySubject(hostsFile)
		}
		edits = append(edits, e)
	}
	return edits
}

func (m *comparedMachine) historySubject(key string) string { return m.Plan.Folder() + " " + key }

// containsNodeAddresses reports whether a difference concerns a file or setting that lists the IP addresses of other
// nodes.
func containsNodeAddresses(d change.Difference) bool {
	return d.Key == hostsFile || slices.Contains([]string{"virtualIP", "firewall", "rendezvous"}, d.Name)
}

// checkHistory warns if the run restores a value that an earlier run has replaced, as happens with a spec from an old
// branch. It compares single values and not whole specs, because such a branch usually also has a new change.
func (h *historyChecker) checkHistory() {
	edits := h.valueChanges
	for _, m := range h.machines {
		edits = append(edits, h.machineValueChanges(m)...)
		h.refuseRemovedAccess(m)
		h.warnAboutReturnedKeys(m)
	}
	h.warnAboutReverts(edits)
	this := change.PastRun{By: h.Common.By, At: time.Now().UTC().Format("2006-01-02 15:04:05 UTC")}
	h.checkAccessOfNewMachines()
	h.recordAccess(this)
	h.recordRun(this, edits)
}

func (h *historyChecker) warnAboutReverts(edits []valueChange) {
	type group struct {
		run     int
		machine string
	}
	var order []group
	titles := map[group][]string{}
	for _, e := range pick.Where(edits, func(e valueChange) bool { return !e.isApproved }) {
		for _, i := range h.revertedRuns(h.historyValueID(e.subject, e.is)) {
			if e.hostsSubject != "" && h.record.Runs[i].HasChangedSubject(h.historyValueID(e.hostsSubject, "")) {
				continue
			}
			g := group{i, e.machine}
			if titles[g] == nil {
				order = append(order, g)
			}
			titles[g] = append(titles[g], e.title)
		}
	}
	for _, g := range order {
		past := h.record.Runs[g.run]
		h.plan.Warnings.Addf(code.ChangeReverted, g.machine,
			"this reverts what %s applied at %s: %s; unless you are rolling back, update your copy of the spec",
			past.By, past.At, problem.Names(titles[g]))
	}
}

// revertedRuns returns the indexes of the run that replaced a value, and of the later runs that changed the same
// subject.
func (h *historyChecker) revertedRuns(mark string) (runs []int) {
	for i, past := range h.record.Runs {
		if past.HasReplaced(mark) || (len(runs) > 0 && past.HasChangedSubject(mark)) {
			runs = append(runs, i)
		}
	}
	return runs
}

// recordRun adds this run to the history in the cluster's record. The record is saved only after the user has
// confirmed the plan.
func (h *historyChecker) recordRun(this change.PastRun, edits []valueChange) {
	this.ListsAccess = true
	settled := map[string]bool{}
	for _, e := range edits {
		was := h.historyValueID(e.subject, e.was)
		this.Replaced = append(this.Replaced, was)
		settled[was] = true                               // an earlier, failed run may have recorded the same value
		settled[h.historyValueID(e.subject, e.is)] = true // the new value no longer counts as replaced
	}
	slices.Sort(this.Replaced)
	this.Replaced = slices.Compact(this.Replaced)
	// The runs of earlier releases are never trimmed, because any of their digests may be that of removed access.
	var earlier, runs []change.PastRun
	for _, past := range h.record.Runs {
		past.Replaced = pick.Where(past.Replaced, func(mark string) bool { return !settled[mark] })
		if past.ListsAccess {
			runs = append(runs, past)
		} else if len(past.Replaced) > 0 {
			earlier = append(earlier, past)
		}
	}
	h.record.Runs = append(earlier, latestRuns(append(runs, this), maxRecordedRuns)...)
}

// latestRuns returns up to limit of the last runs that have replaced a value, with up to maxReplacedValues in all.
func latestRuns(runs []change.PastRun, limit int) []change.PastRun {
	runs = pick.Where(runs, func(past change.PastRun) bool { return len(past.Replaced) > 0 })
	marks, oldest := 0, len(runs)
	for oldest > 0 && len(runs)-oldest < limit && marks+len(runs[oldest-1].Replaced) <= maxReplacedValues {
		oldest--
		marks += len(runs[oldest].Replaced)
	}
	return runs[oldest:]
}

// CurrentUserAtHost returns USER@HOST for the run history. In a CI job, USER is the person who triggered the job.
func CurrentUserAtHost() string {
	name := cmp.Or(os.Getenv("GITHUB_ACTOR"), os.Getenv("GITLAB_USER_LOGIN"), os.Getenv("SUDO_USER"))
	if account, err := user.Current(); name == "" && err == nil {
		name = account.Username
	}
	host, _ := os.Hostname() // the user name alone is still useful
	return strings.Trim(name+"@"+host, "@")
}
