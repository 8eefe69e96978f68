package apply

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"os"
	"os/user"
	"slices"
	"strings"
	"time"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/base/problem"
	"muster/internal/operate/apply/change"
)

// The record has to fit into a ConfigMap.
const (
	maxRecordedRuns   = 50
	maxReplacedValues = 10_000
)

// valueChange is a part of the cluster or of a machine that this run gives another value.
type valueChange struct {
	machine, title string
	// subject is the same in each run. was and is may be secrets.
	subject, was, is string
	// hostsSubject is set if the part loses a node that was removed, so that it may be as before that node was added. It is
	// the machine's /etc/hosts, whose marks tell which runs have added or removed nodes.
	hostsSubject string
}

// historyChecker compares a plan with the cluster's earlier runs.
type historyChecker struct{ *planDraft }

func (r *runRequest) saltedDigest(kind string, texts ...string) string {
	mac := hmac.New(sha256.New, r.Salt)
	fmt.Fprintf(mac, "%s %q", kind, texts)
	return fmt.Sprintf("%.12x", mac.Sum(nil))
}

func (r *runRequest) valueID(part, value string) string {
	return r.saltedDigest("part", part)[:10] + ":" + r.saltedDigest("value", part, value)[:10]
}

// machineValueChanges leaves out Muster's own files, which only follow from the other parts and from the release of gen.
func (h *historyChecker) machineValueChanges(m *comparedMachine) (edits []valueChange) {
	losesRemovedNode := slices.ContainsFunc(h.Revoked, func(name string) bool {
		return lookUpInHosts(name, m.Observed[hostsFile]) != nil && lookUpInHosts(name, string(m.Files[hostsFile].Contents)) == nil
	})
	for _, d := range m.Differences {
		if d.Name == "Muster's files" || d.Name == "rendezvous binary" {
			continue
		}
		e := valueChange{machine: m.Name, title: m.Title(d), subject: m.historySubject(d.Key), was: d.Old, is: d.New}
		if losesRemovedNode && containsNodeAddresses(d) {
			e.hostsSubject = m.historySubject(hostsFile)
		}
		edits = append(edits, e)
	}
	return edits
}

func (m *comparedMachine) historySubject(key string) string { return m.Plan.Folder() + " " + key }

// containsNodeAddresses reports whether a part has the addresses of other nodes.
func containsNodeAddresses(d change.Difference) bool {
	return d.Key == hostsFile || slices.Contains([]string{"virtualIP", "firewall", "rendezvous"}, d.Name)
}

// checkHistory warns if a part gets back a value that an earlier run has replaced, as with a spec from an old branch.
// It compares parts and not whole specs, because that branch mostly has a change of its own too.
func (h *historyChecker) checkHistory() {
	edits := h.valueChanges
	for _, m := range h.machines {
		edits = append(edits, h.machineValueChanges(m)...)
	}
	h.warnAboutReverts(edits)
	h.recordRun(edits)
}

func (h *historyChecker) warnAboutReverts(edits []valueChange) {
	type group struct {
		run     int
		machine string
	}
	var order []group
	titles := map[group][]string{}
	for _, e := range edits {
		for _, i := range h.revertedRuns(h.valueID(e.subject, e.is)) {
			if e.hostsSubject != "" && h.record.Runs[i].HasChangedSubject(h.valueID(e.hostsSubject, "")) {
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

// revertedRuns returns the run that has replaced a value, and the later ones that have changed the same part.
func (h *historyChecker) revertedRuns(mark string) (runs []int) {
	for i, past := range h.record.Runs {
		if slices.Contains(past.Replaced, mark) || (len(runs) > 0 && past.HasChangedSubject(mark)) {
			runs = append(runs, i)
		}
	}
	return runs
}

// recordRun adds this run to the record, which is saved only after people have said yes.
func (h *historyChecker) recordRun(edits []valueChange) {
	this := change.PastRun{By: cmp.Or(h.By, "somebody"), At: time.Now().UTC().Format("2006-01-02 15:04:05 UTC")}
	settled := map[string]bool{}
	for _, e := range edits {
		was := h.valueID(e.subject, e.was)
		this.Replaced = append(this.Replaced, was)
		settled[was] = true                        // a run that failed has this mark too
		settled[h.valueID(e.subject, e.is)] = true // this value is no longer outdated
	}
	slices.Sort(this.Replaced)
	this.Replaced = slices.Compact(this.Replaced)
	var runs []change.PastRun
	for _, past := range h.record.Runs {
		past.Replaced = pick.Where(past.Replaced, func(mark string) bool { return !settled[mark] })
		runs = append(runs, past)
	}
	runs = pick.Where(append(runs, this), func(past change.PastRun) bool { return len(past.Replaced) > 0 })
	marks, oldest := 0, len(runs)
	for oldest > 0 && len(runs)-oldest < maxRecordedRuns && marks+len(runs[oldest-1].Replaced) <= maxReplacedValues {
		oldest--
		marks += len(runs[oldest].Replaced)
	}
	h.record.Runs = runs[oldest:]
}

// CurrentUserAtHost names the person for whom a CI job runs, or the account and the computer.
func CurrentUserAtHost() string {
	name := cmp.Or(os.Getenv("GITHUB_ACTOR"), os.Getenv("GITLAB_USER_LOGIN"), os.Getenv("SUDO_USER"))
	if account, err := user.Current(); name == "" && err == nil {
		name = account.Username
	}
	host, _ := os.Hostname() // the name alone helps too
	return strings.Trim(name+"@"+host, "@")
}
