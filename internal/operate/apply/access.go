package apply

import (
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/base/shell"
	"muster/internal/operate/apply/change"
	"muster/internal/rendezvous"
)

// This file keeps a run from giving back access that an earlier run has removed, as a spec from an old checkout would.
//
// A removal is stored twice, as salted digests. The cluster's record protects new and replaced machines, whose
// first boot asks the rendezvous. The machine's own record survives the restore of an older backup.

func (r *runRequest) accessMark(scope string, a change.Access) string {
	return rendezvous.Salt(r.Salt).AccessMark(scope, a.Name, a.Variant)
}

// removalRecordKey returns the key under which a machine's record has the removal of an access.
func (r *runRequest) removalRecordKey(a change.Access) string {
	return "removed:" + r.saltedDigest("access", a.Name, a.Variant)
}

// recordAccessOnMachine adds a job's removals of access to the machine's record, and drops those that the job reverts.
func (r *runRequest) recordAccessOnMachine(j *applyJob) {
	for _, d := range j.DifferencesIn(change.StageMachine) {
		for _, a := range j.GrantedAccess(d) {
			delete(j.record, r.removalRecordKey(a))
			delete(j.record, r.removalRecordKey(a.AnyVariant()))
		}
		for _, a := range j.RemovedAccess(d) {
			j.record[r.removalRecordKey(a)] = "y"
		}
	}
}

// refuseRemovedAccess refuses the access that the run would give back to a machine, unless -overwrite names it.
func (h *historyChecker) refuseRemovedAccess(m *comparedMachine) {
	var lines, flags []string
	for _, d := range m.Differences {
		for _, a := range m.GrantedAccess(d) {
			if who := h.findRemover(m, d, a); who != "" && !slices.Contains(h.Overwrite, a.Name) {
				lines = append(lines, fmt.Sprintf("  %s, removed by %s", a.Title, who))
				flags = append(flags, "-overwrite "+shell.QuoteIfNeeded(a.Name))
			}
		}
	}
	if len(lines) > 0 {
		h.plan.Refusals.Addf(code.AccessRestored, m.Name, "the spec gives back access, so your copy of it may be outdated:\n%s\n"+
			"update the spec, or if this is intended, add %s", strings.Join(lines, "\n"), strings.Join(flags, " "))
	}
}

func (h *historyChecker) isApprovedGrant(m *comparedMachine, d change.Difference) bool {
	return slices.ContainsFunc(m.GrantedAccess(d), func(a change.Access) bool { return slices.Contains(h.Overwrite, a.Name) })
}

// findRemover describes the run that has removed an access from a machine. It returns "" if there is none.
func (h *historyChecker) findRemover(m *comparedMachine, d change.Difference, a change.Access) string {
	if who := h.findRecordedRemover(m.DesiredState, a); who != "" {
		return who
	}
	for _, past := range slices.Backward(h.record.Runs) {
		if !past.ListsAccess && h.hasUnlistedRemoval(past, m, d) {
			return past.By + " at " + past.At
		}
	}
	if m.LastApplied[h.removalRecordKey(a)] != "" || m.LastApplied[h.removalRecordKey(a.AnyVariant())] != "" {
		return "an earlier run"
	}
	return ""
}

// findRecordedRemover is findRemover for the removals in the cluster's record, which also apply to new machines.
func (h *historyChecker) findRecordedRemover(w *change.DesiredState, a change.Access) string {
	marks := rendezvous.Salt(h.Salt).MarksAgainst(w.Plan.Folder(), a.Name, a.Variant)
	for _, past := range slices.Backward(h.record.RemovedAccess) {
		if slices.ContainsFunc(marks, past.HasReplaced) {
			return past.By + " at " + past.At
		}
	}
	return ""
}

// checkAccessOfNewMachines finds removed access that the spec grants again, but that no machine gains in this run, as
// in an empty pool. A first boot drops such access, until -overwrite names it.
func (h *historyChecker) checkAccessOfNewMachines() {
	if len(h.record.RemovedAccess) == 0 {
		return
	}
	handled := map[change.Access]bool{}
	for _, m := range h.machines {
		for _, d := range m.Differences {
			for _, a := range m.GrantedAccess(d) {
				handled[a] = handled[a] || h.findRecordedRemover(m.DesiredState, a) != "" // by refuseRemovedAccess
			}
		}
	}
	for _, w := range h.desired {
		for _, a := range w.AllAccess() {
			who := h.findRecordedRemover(w, a)
			switch {
			case who == "" || handled[a]:
				continue
			case slices.Contains(h.Overwrite, a.Name):
				h.plan.Changes.Addf("", "let new machines have %s again", a.Title)
				h.forgetRemoval(a)
				h.forgetRemoval(a.AnyVariant())
			default:
				h.plan.Warnings.Addf(code.AccessRestored, "", "the first boot of %s drops %s, removed by %s: update the spec, or if "+
					"this access is intended, add -overwrite %s", w.Plan.Folder(), a.Title, who, shell.QuoteIfNeeded(a.Name))
			}
			handled[a] = true
		}
	}
}

// warnAboutReturnedKeys reports removed SSH keys on a machine without a record, which an earlier release's boot config
// has brought back. They are not removed without consent, because the cloud may have added the same key.
func (h *historyChecker) warnAboutReturnedKeys(m *comparedMachine) {
	for _, k := range m.UnknownSSHKeys() {
		if who := h.findRecordedRemover(m.DesiredState, k.Access()); who != "" {
			h.plan.Warnings.Addf(code.AccessRestored, m.Name, "the %s is back, although %s removed it: add -overwrite %s, and replace "+
				"old boot configs and the cloud's copy of the key", k, who, shell.QuoteIfNeeded(k.File))
		}
	}
}

// hasUnlistedRemoval reports whether a run of an earlier release has removed the value that a difference sets. An SSH
// key also counts if it had another comment, or if the machine had no record of it.
func (h *historyChecker) hasUnlistedRemoval(past change.PastRun, m *comparedMachine, d change.Difference) bool {
	subject := m.historySubject(d.Key)
	if past.HasReplaced(h.historyValueID(subject, d.New)) {
		return true
	}
	name, isSSHKey := strings.CutPrefix(d.Key, "key:")
	if !isSSHKey || d.Old != "" {
		return false
	}
	absent := h.historyValueID(subject, "")
	hasDroppedLine := past.HasChangedSubject(absent) && !past.HasReplaced(absent)
	return hasDroppedLine || past.HasReplaced(h.historyValueID(m.historySubject("stranger:"+name), "y"))
}

// recordAccess updates the removals in the cluster's record. this identifies the run.
func (h *historyChecker) recordAccess(this change.PastRun) {
	granted := map[change.Access]bool{}
	isStillGranted := map[change.Access]bool{}
	for _, m := range h.machines {
		for _, d := range m.Differences {
			for _, a := range m.GrantedAccess(d) {
				granted[a] = true
			}
			for _, a := range m.RemovedAccess(d) {
				if _, known := isStillGranted[a]; !known {
					isStillGranted[a] = slices.ContainsFunc(h.desired, func(w *change.DesiredState) bool { return w.Grants(a) })
				}
				scope := rendezvous.AllMachines
				if isStillGranted[a] {
					scope = m.Plan.Folder()
				}
				this.Replaced = append(this.Replaced, h.accessMark(scope, a))
			}
		}
	}
	for a := range granted {
		if slices.Contains(h.Overwrite, a.Name) {
			h.forgetRemoval(a)
			h.forgetRemoval(a.AnyVariant())
		}
	}
	slices.Sort(this.Replaced)
	this.Replaced = slices.Compact(this.Replaced)
	for _, past := range h.record.RemovedAccess {
		this.Replaced = pick.Without(this.Replaced, past.Replaced)
	}
	h.record.RemovedAccess = latestRuns(append(h.record.RemovedAccess, this), maxReplacedValues)
}

// forgetRemoval drops the removal of an access for the nodes and pools to which the spec now gives it. The removal
// still applies to the others.
func (h *historyChecker) forgetRemoval(a change.Access) {
	everywhere := h.accessMark(rendezvous.AllMachines, a)
	lifted := []string{everywhere}
	var remaining []string
	for _, w := range h.desired {
		mark := h.accessMark(w.Plan.Folder(), a)
		if w.Grants(a) {
			lifted = append(lifted, mark)
		} else {
			remaining = append(remaining, mark)
		}
	}
	for i, past := range h.record.RemovedAccess {
		if past.HasReplaced(everywhere) {
			past.Replaced = slices.Concat(past.Replaced, remaining)
		}
		h.record.RemovedAccess[i].Replaced = pick.Without(past.Replaced, lifted)
	}
}
