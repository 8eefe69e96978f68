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

	"muster/internal/base/problem"
	"muster/internal/operate/apply/change"
)

// pastRun is a run that has changed the cluster.
type pastRun struct {
	By string `yaml:"by"`
	At string `yaml:"at"`
	// Replaced has a mark for each value that the run has replaced: the digests of the part and of the value.
	Replaced []string `yaml:"replaced,flow"`
}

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

func (r *run) digest(kind string, texts ...string) string {
	mac := hmac.New(sha256.New, r.Salt)
	fmt.Fprintf(mac, "%s %q", kind, texts)
	return fmt.Sprintf("%.12x", mac.Sum(nil))
}

func (r *run) markOf(part, value string) string {
	return r.digest("part", part)[:10] + ":" + r.digest("value", part, value)[:10]
}

// editsOf leaves out Muster's own files, which only follow from the other parts and from the release of gen.
func (r *run) editsOf(m *machine) (edits []edit) {
	losesRemovedNode := slices.ContainsFunc(r.Revoked, func(name string) bool {
		return addressesOf(name, m.Observed[hostsFile]) != nil && addressesOf(name, string(m.Files[hostsFile].Contents)) == nil
	})
	for _, d := range m.Differences {
		if d.Name == "Muster's files" || d.Name == "rendezvous binary" {
			continue
		}
		e := edit{machine: m.name, title: m.Title(d), part: m.partName(d.Key), was: d.Was, is: d.Is}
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
func (r *run) checkHistory() {
	edits := r.edits
	for _, m := range r.machines {
		edits = append(edits, r.editsOf(m)...)
	}
	r.warnOfReturns(edits)
	r.remember(edits)
}

func (r *run) warnOfReturns(edits []edit) {
	type group struct {
		run     int
		machine string
	}
	var order []group
	titles := map[group][]string{}
	for _, e := range edits {
		for _, i := range r.takenBack(r.markOf(e.part, e.is)) {
			if e.hostsPart != "" && r.record.Runs[i].hasChangedPartOf(r.markOf(e.hostsPart, "")) {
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
		past := r.record.Runs[g.run]
		r.plan.Warnings.addf(g.machine, "this takes back what %s applied at %s, so the spec may be outdated: %s", past.By, past.At,
			problem.Names(titles[g]))
	}
}

// takenBack returns the run that has replaced a value, and the later ones that have changed the same part.
func (r *run) takenBack(mark string) (runs []int) {
	for i, past := range r.record.Runs {
		if slices.Contains(past.Replaced, mark) || (len(runs) > 0 && past.hasChangedPartOf(mark)) {
			runs = append(runs, i)
		}
	}
	return runs
}

func (p pastRun) hasChangedPartOf(mark string) bool {
	part, _, _ := strings.Cut(mark, ":")
	return slices.ContainsFunc(p.Replaced, func(other string) bool { return strings.HasPrefix(other, part) })
}

// remember adds this run to the record, which is saved only after people have said yes.
func (r *run) remember(edits []edit) {
	this := pastRun{By: cmp.Or(r.By, "somebody"), At: time.Now().UTC().Format("2006-01-02 15:04:05 UTC")}
	settled := map[string]bool{}
	for _, e := range edits {
		was := r.markOf(e.part, e.was)
		this.Replaced = append(this.Replaced, was)
		settled[was] = true                    // a run that failed has this mark too
		settled[r.markOf(e.part, e.is)] = true // this value is no longer outdated
	}
	slices.Sort(this.Replaced)
	this.Replaced = slices.Compact(this.Replaced)
	var runs []pastRun
	for _, past := range r.record.Runs {
		past.Replaced = where(past.Replaced, func(mark string) bool { return !settled[mark] })
		runs = append(runs, past)
	}
	runs = where(append(runs, this), func(past pastRun) bool { return len(past.Replaced) > 0 })
	marks, oldest := 0, len(runs)
	for oldest > 0 && len(runs)-oldest < mostRuns && marks+len(runs[oldest-1].Replaced) <= mostMarks {
		oldest--
		marks += len(runs[oldest].Replaced)
	}
	r.record.Runs = runs[oldest:]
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
