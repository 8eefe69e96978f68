package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"muster/internal/base/code"
	"muster/internal/base/problem"
	"muster/internal/base/terminal"
	"muster/internal/kube"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/health"
	"muster/internal/secrets/credential"
)

// Expected is what the spec says that the cluster should be.
type Expected struct {
	Nodes, ControlPlanes []string
	Pools                []Pool
	// Version is that of Kubernetes. It counts if no control plane tells its own.
	Version string
	// AnyVersion is true if the spec accepts that its version has no support.
	AnyVersion bool
	// BootDigests are those of the spec's boot configs, by node or pool. They are nil if the spec was not planned.
	BootDigests map[string]string
	// Digested are the nodes and pools whose first boot writes that digest on the Node.
	Digested  []string
	VirtualIP string
	Now       time.Time
}

// Pool is a pool of the spec.
type Pool struct {
	Name      string
	JoinUntil time.Time
}

// Problem is something that needs a person.
type Problem struct {
	// Machine is a node or a pool. It is empty for the whole cluster.
	Machine string    `json:"machine"`
	Code    code.Code `json:"code"`
	// Text says what is wrong, and what to do.
	Text string `json:"text"`
}

// Lines returns one line for each text, with all machines that have it.
func Lines(problems []Problem) []string {
	var texts, lines []string
	machines := map[string][]string{}
	for _, p := range problems {
		if machines[p.Text] == nil {
			texts = append(texts, p.Text)
		}
		machines[p.Text] = append(machines[p.Text], cmp.Or(p.Machine, "cluster"))
	}
	for _, text := range texts {
		lines = append(lines, terminal.Masked(problem.Names(machines[text])+": "+text))
	}
	return lines
}

// BelowTables returns the problems that the two tables and their notes do not show.
func (v View) BelowTables(e Expected) []Problem {
	j := v.newVerdict(e)
	j.judgeControlPlanes()
	j.problems = nil
	j.judgeChanges()
	j.judgeFindings()
	return append(j.problems, v.outdated(e)...)
}

// verdict collects the problems of one View.
type verdict struct {
	View
	Expected Expected
	ready    map[string]bool
	problems []Problem
	// explained are the machines that have their line. What follows from its cause gets no further one.
	explained map[string]bool
}

func (v View) newVerdict(e Expected) *verdict {
	return &verdict{View: v, Expected: e, ready: v.Ready(), problems: []Problem{}, explained: map[string]bool{}}
}

// Problems returns all problems, one for each cause.
func (v View) Problems(e Expected) []Problem {
	j := v.newVerdict(e)
	j.judgeChanges()
	j.judgeControlPlanes()
	j.judgeAddons()
	j.judgeNodes()
	j.judgeCordons()
	j.judgeMembers()
	j.judgeFindings()
	j.judgePools()
	j.judgeVersion()
	for _, p := range v.outdated(e) {
		if !j.explained[p.Machine] {
			j.problems = append(j.problems, p)
		}
	}
	return j.problems
}

func (j *verdict) add(cause code.Code, machine, format string, args ...any) {
	j.problems = append(j.problems, Problem{Machine: machine, Code: cause, Text: fmt.Sprintf(format, args...)})
}

func (j *verdict) explain(cause code.Code, machine, format string, args ...any) {
	if !j.explained[machine] {
		j.add(cause, machine, format, args...)
		j.explained[machine] = true
	}
}

// silent returns the control planes that were asked and did not answer.
func (j *verdict) silent() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(j.Silent)), func(name string) bool { return j.Earlier[name] })
}

func (j *verdict) judgeControlPlanes() {
	for _, name := range j.silent() {
		j.explain(code.ControlPlaneUnreachable, name, "%s", j.whySilent(name))
	}
	if len(j.ControlPlanes) == 0 && len(j.Earlier) > 0 {
		j.add(code.RendezvousOutdated, "",
			`no control plane can tell its health, because the rendezvous is of an earlier release; see docs/upgrade.md, `+
				`"Update the rendezvous"`)
	}
	leaderless := slices.ContainsFunc(j.ControlPlanes, func(h rendezvous.Health) bool { return h.Etcd.Version != "" && !h.Etcd.Leader })
	led := slices.ContainsFunc(j.ControlPlanes, func(h rendezvous.Health) bool { return h.Etcd.Leader })
	noQuorum := leaderless && !led
	if noQuorum {
		j.add(code.EtcdNoQuorum, "", "%s", noteNoQuorum)
	}
	for _, h := range j.ControlPlanes {
		if h.InCluster {
			j.judgeHealth(h, noQuorum)
		}
	}
	const seeStore = `see docs/troubleshooting.md, "Reset the store"`
	if j.Failure != nil && !noQuorum && len(j.ControlPlanes)+len(j.Earlier) > 0 {
		j.add(code.StoreUnavailable, "",
			"the store of the rendezvous does not answer, so no machine can join; power on more than half of the control "+
				"planes, or %s", seeStore)
	}
	for _, name := range slices.Sorted(maps.Keys(j.StoreTroubles)) {
		if j.Failure == nil && !j.explained[name] {
			j.add(code.StoreMemberUnhealthy, name, "its member of the rendezvous' store: %s; %s", j.StoreTroubles[name], seeStore)
		}
	}
}

func (j *verdict) whySilent(name string) string {
	if own := j.record(name); strings.Contains(own.Error, whatToDo) && !own.Closed {
		return own.Error
	}
	switch {
	case j.refuses(name):
		return notListening
	case !slices.Contains(j.Expected.ControlPlanes, name): // an address of -via
		return j.Silent[name] + "; power the machine on, or correct -via"
	case j.Failure == nil && j.ready != nil && j.record(name).Name == "" && !j.hasNode(name):
		return j.Silent[name] + "; it has never joined: boot it with its boot config, or remove it from the spec"
	}
	return fmt.Sprintf("%s; power it on, or %s if it is permanently lost", j.Silent[name], j.afterLoss(name))
}

// afterLoss says what to do about a dead machine. The only control plane cannot be removed.
func (j *verdict) afterLoss(name string) string {
	if slices.Equal(j.Expected.ControlPlanes, []string{name}) {
		return `restore a backup (docs/backup.md, "Restore")`
	}
	return "run " + j.Hints.Quoted("remove", "-off", name)
}

func (j *verdict) hasNode(name string) bool {
	_, exists := j.ready[name]
	return exists
}

func (j *verdict) judgeHealth(h rendezvous.Health, noQuorum bool) {
	etcdDown := h.Etcd.Version == "" && !h.Etcd.External
	for _, note := range j.notesOf(h) {
		ofAPI := note.Code == code.APIServerUnavailable
		switch {
		case note.Code == code.ControlPlaneRemoved:
			j.explain(note.Code, h.Node, "%s", note)
		case note.Code == code.EtcdNoQuorum && noQuorum:
			j.explained[h.Node] = true
		case ofAPI && (noQuorum || etcdDown || j.Checks.explainsAPI(h.Node)):
		case ofAPI && len(j.silent()) > 0 && j.ready == nil: // the endpoint may be the silent one's address
		case ofAPI && j.Expected.VirtualIP != "":
			j.explain(note.Code, h.Node, "%s; it was asked at the VIP, so %s, and then /var/log/pods", note, health.SeeKeepalived)
		case ofAPI, note.Code == code.EtcdUnavailable:
			j.explain(note.Code, h.Node, "%s; see journalctl -u kubelet and /var/log/pods there", note)
		case note.Code == code.EtcdNoQuorum:
			j.explain(code.EtcdNoLeader, h.Node, "its member of etcd has no leader, although others have one; check its network")
		default:
			j.add(note.Code, h.Node, "%s", note)
		}
	}
}

func (j *verdict) judgeNodes() {
	for _, m := range j.Machines(j.Expected.Nodes) {
		ready, exists := j.ready[m.Name]
		switch {
		case j.ready == nil && (j.Failure != nil || j.record(m.Name).Closed || m.Role == credential.Worker):
			// Nothing is known. The line of the API, or that of a control plane that has not joined, says why.
		case exists && j.record(m.Name).Revoked:
			j.explainRevoked(m.Name)
		case ready, j.mayBeSilent(m.Name):
		case exists:
			j.explainNotReady(m.Name)
		default:
			j.explain(code.NodeMissing, m.Name, "it is in the spec and not in the cluster; %s", j.whyAbsent(m))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(j.ready)) {
		switch {
		case slices.Contains(j.Expected.Nodes, name):
		case j.record(name).Revoked:
			j.explainRevoked(name)
		case !j.mayBeOfPool(name):
			j.explain(code.NodeNotInSpec, name, "it is in the cluster and not in the spec; add it to the spec, or run %s", j.removal(name))
		case !j.ready[name] && !j.Checks.has(health.Starting, name, health.AboutNode):
			j.explainNotReady(name)
		}
	}
}

func (j *verdict) judgeCordons() {
	for _, name := range slices.Sorted(maps.Keys(j.Marks)) {
		if j.Marks[name].Cordoned && !j.explained[name] && !j.Checks.has(health.Broken, name, health.AboutChange) {
			j.add(code.ChangeUnfinished, name,
				"gen apply or gen remove has cordoned it and not finished; if the command is no longer running, run it again")
		}
	}
}

// mayBeSilent reports whether a control plane may be the one at an address of -via that does not answer.
func (j *verdict) mayBeSilent(name string) bool {
	answered := slices.ContainsFunc(j.ControlPlanes, func(h rendezvous.Health) bool { return h.Node == name })
	unnamed := slices.ContainsFunc(j.silent(), func(silent string) bool { return !slices.Contains(j.Expected.ControlPlanes, silent) })
	return unnamed && !answered && slices.Contains(j.Expected.ControlPlanes, name)
}

func (j *verdict) explainNotReady(name string) {
	j.explain(code.NodeNotReady, name, "NotReady; see kubectl describe node %s, or %s if it is permanently lost", name, j.afterLoss(name))
}

func (j *verdict) explainRevoked(name string) {
	j.explain(code.NodeRevoked, name, "its credential is revoked, but its Node is still in the cluster; run %s", j.removal(name))
}

func (j *verdict) removal(name string) string {
	if j.ready[name] {
		return j.Hints.Quoted("remove", name)
	}
	return j.Hints.Quoted("remove", "-off", name)
}

func (j *verdict) whyAbsent(m Machine) string {
	switch record := j.record(m.Name); {
	case record.Revoked:
		return "its credential is revoked: remove it from the spec, or run " + j.Hints.Quoted("reopen", m.Name)
	case record.Error != "":
		return m.trouble()
	case record.Closed:
		return "its Node was deleted: reboot it, or run " + j.Hints.Quoted("reopen", m.Name) + " and install it again"
	case m.WaitsFor != "":
		return "it waits for " + m.WaitsFor + ": " + m.Advice
	case record.Machine == "" && record.Reopened > 0:
		return "boot a blank machine with its boot config"
	}
	return m.Advice
}

// mayBeOfPool reports whether a Node is of one of the spec's pools, or nothing can say that it is not.
func (j *verdict) mayBeOfPool(name string) bool {
	if pool := j.poolOf(name); pool != "" {
		return slices.ContainsFunc(j.Expected.Pools, func(p Pool) bool { return p.Name == pool })
	}
	record := j.record(name)
	restored := record.Closed && record.Machine == "" && record.Role == credential.Worker
	return len(j.Expected.Pools) > 0 && (restored || j.Failure != nil)
}

// judgeMembers compares the members of etcd with the control planes of the spec.
func (j *verdict) judgeMembers() {
	var first rendezvous.Health
	for _, h := range j.ControlPlanes {
		if h.Etcd.Members == nil {
			continue
		}
		if first.Node == "" {
			first = h
		}
		if h.Etcd.ClusterID != first.Etcd.ClusterID {
			j.explain(code.EtcdSplit, h.Node, "its etcd and that of %s belong to different clusters; power off the one with the wrong data",
				first.Node)
		}
	}
	if first.Node == "" {
		return
	}
	var voters []string
	for _, m := range first.Etcd.Members {
		joining := slices.ContainsFunc(j.Expected.ControlPlanes, func(name string) bool { return j.explained[name] })
		switch {
		case m.Name == "" && !joining:
			j.add(code.EtcdMemberUnstarted, "", "etcd has a member that has never started; remove it with etcdctl member remove")
		case m.Name == "":
		case !slices.Contains(j.Expected.ControlPlanes, m.Name):
			j.explain(code.EtcdMemberNotInSpec, m.Name,
				"it is an etcd member, but not a control plane of the spec; add it to the spec, or run %s",
				j.removal(m.Name))
		case !m.Learner:
			voters = append(voters, m.Name)
		}
	}
	for _, name := range j.Expected.ControlPlanes {
		if !slices.Contains(voters, name) && !j.mayBeSilent(name) {
			j.explain(code.EtcdMemberMissing, name, "it is not a voting member of etcd; run %s, and install it again", j.removal(name))
		}
	}
}

func (j *verdict) judgePools() {
	for _, p := range j.Expected.Pools {
		if slices.ContainsFunc(j.Pools, func(r rendezvous.PoolRecord) bool { return r.Name == p.Name && r.Revoked }) {
			continue
		}
		onPurpose := j.Hints.Quoted("revoke", p.Name) + " if no more machines should join the pool"
		later := "set a later date and renew its boot config, or run " + onPurpose
		until := p.JoinUntil.UTC().Format(time.DateOnly)
		switch left := p.JoinUntil.Sub(j.Expected.Now); {
		case p.JoinUntil.IsZero() || left >= soon:
		case left < 0:
			j.add(code.PoolJoinExpired, p.Name, "the pool's joinUntil has passed on %s; %s", until, later)
		default:
			j.add(code.PoolJoinExpiring, p.Name, "the pool's joinUntil is on %s; %s", until, later)
		}
	}
}

func (j *verdict) judgeVersion() {
	var versions []string
	for _, h := range j.ControlPlanes {
		if h.Kubernetes != "" {
			versions = append(versions, h.Kubernetes)
		}
	}
	if versions == nil {
		versions = []string{j.Expected.Version}
	}
	for _, text := range versions {
		version, _ := kube.Parse(text) // one that is newer than gen counts as supported
		if !version.Supported(j.Expected.Now) && !j.Expected.AnyVersion {
			j.add(code.KubernetesUnsupported, "", "Kubernetes %s has had no security fixes since %s; see docs/upgrade.md",
				version.MinorNumber(),
				version.SupportEnds())
			return
		}
	}
}

// outdated returns the machines that have joined from another boot config than the spec's.
func (v View) outdated(e Expected) (problems []Problem) {
	for _, name := range slices.Sorted(maps.Keys(v.Marks)) {
		has := v.Marks[name].BootConfig
		want := e.BootDigests[cmp.Or(v.poolOf(name), name)]
		if has != "" && has != rendezvous.BootApplied && want != "" && has != want {
			text := "the spec has changed since its boot config; run " + v.Hints.Quoted("apply")
			problems = append(problems, Problem{name, code.BootConfigOutdated, text})
		}
	}
	if len(v.Checks.Older) == 0 { // else the last gen apply was of a release that left no mark, and Notes has the line
		problems = append(problems, v.undigested(e)...)
	}
	return problems
}

// digestTime is how long a machine may take to write its digest after it has joined.
const digestTime = 2 * time.Minute

// undigested returns the machines that gen apply has never compared, and that do not say what they have booted from.
func (v View) undigested(e Expected) (problems []Problem) {
	for _, name := range slices.Sorted(maps.Keys(v.Marks)) {
		if v.Marks[name].BootConfig == "" && slices.Contains(e.Digested, cmp.Or(v.poolOf(name), name)) && !v.isNew(name, digestTime) {
			text := "its Node does not name its boot config, which may be an outdated one of an earlier release; run " +
				v.Hints.Quoted("apply")
			problems = append(problems, Problem{name, code.BootConfigUnknown, text})
		}
	}
	return problems
}
