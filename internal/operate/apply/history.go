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
	mostRuns  = 50
	mostMarks = 10_000
)

// edit is a part of the cluster or of a machine that this run gives another value.
type edit struct {
	machine, title string
	// part is the same in each run. was and is may be secrets.
	part, was, is string
	// hostsPart is set if the part loses a node that was removed, so that it may be as before that node was added. It is
	// the machine's /etc/hosts, whose marks tell which runs have added or removed nodes.
	hostsPart string
}

// historian compares a plan with the cluster's earlier runs.
type historian struct{ *draft }

func (r *request) digest(kind string, texts ...string) string {
	mac := hmac.New(sha256.New, r.Salt)
	fmt.Fprintf(mac, "%s %q", kind, texts)
	return fmt.Sprintf("%.12x", mac.Sum(nil))
}

func (r *request) markOf(part, value string) string {
	return r.digest("part", part)[:10] + ":" + r.digest("value", part, value)[:10]
}

// editsOf leaves out Muster's own files, which only follow from the other parts and from the release of gen.
func (h *historian) editsOf(m *machine) (edits []edit) {
	losesRemovedNode := slices.ContainsFunc(h.Revoked, func(name string) bool {
		return addressesOf(name, m.Observed[hostsFile]) != nil && addressesOf(name, string(m.Files[hostsFile].Contents)) == nil
	})
	for _, d := range m.Differences {
		if d.Name == "Muster's files" || d.Name == "rendezvous binary" {
			continue
		}
		e := edit{machine: m.Name, title: m.Title(d), part: m.partName(d.Key), was: d.Was, is: d.Is}
		if losesRemovedNode && listsNodes(d) {
			e.hostsPart = m.partName(hostsFile)
		}
		edits = append(edits, e)
	}
	return edits
}

func (m *machine) partName(key string) string { return m.Plan.Folder() + " " + key }

// listsNodes reports whether a part has the addresses of other nodes.
func listsNodes(d change.Difference) bool {
	return d.Key == hostsFile || slices.Contains([]string{"virtualIP", "firewall", "rendezvous"}, d.Name)
}

// checkHistory warns if a part gets back a value that an earlier run has replaced, as with a spec from an old branch.
// It compares parts and not whole specs, because that branch mostly has a change of its own too.
func (h *historian) checkHistory() {
	edits := h.edits
	for _, m := range h.machines {
		edits = append(edits, h.editsOf(m)...)
	}
	h.warnOfReturns(edits)
	h.remember(edits)
}

func (h *historian) warnOfReturns(edits []edit) {
	type group struct {
		run     int
		machine string
	}
	var order []group
	titles := map[group][]string{}
	for _, e := range edits {
		for _, i := range h.takenBack(h.markOf(e.part, e.is)) {
			if e.hostsPart != "" && h.record.Runs[i].HasChangedPartOf(h.markOf(e.hostsPart, "")) {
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

// takenBack returns the run that has replaced a value, and the later ones that have changed the same part.
func (h *historian) takenBack(mark string) (runs []int) {
	for i, past := range h.record.Runs {
		if slices.Contains(past.Replaced, mark) || (len(runs) > 0 && past.HasChangedPartOf(mark)) {
			runs = append(runs, i)
		}
	}
	return runs
}

// remember adds this run to the record, which is saved only after people have said yes.
func (h *historian) remember(edits []edit) {
	this := change.PastRun{By: cmp.Or(h.By, "somebody"), At: time.Now().UTC().Format("2006-01-02 15:04:05 UTC")}
	settled := map[string]bool{}
	for _, e := range edits {
		was := h.markOf(e.part, e.was)
		this.Replaced = append(this.Replaced, was)
		settled[was] = true                    // a run that failed has this mark too
		settled[h.markOf(e.part, e.is)] = true // this value is no longer outdated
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
	for oldest > 0 && len(runs)-oldest < mostRuns && marks+len(runs[oldest-1].Replaced) <= mostMarks {
		oldest--
		marks += len(runs[oldest].Replaced)
	}
	h.record.Runs = runs[oldest:]
}

// WhoApplies names the person for whom a CI job runs, or the account and the computer.
func WhoApplies() string {
	name := cmp.Or(os.Getenv("GITHUB_ACTOR"), os.Getenv("GITLAB_USER_LOGIN"), os.Getenv("SUDO_USER"))
	if account, err := user.Current(); name == "" && err == nil {
		name = account.Username
	}
	host, _ := os.Hostname() // the name alone helps too
	return strings.Trim(name+"@"+host, "@")
}
