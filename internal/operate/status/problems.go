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

// ExpectedCluster is what the spec says that the cluster should be.
type ExpectedCluster struct {
	Nodes, ControlPlanes []string
	Pools                []ExpectedPool
	// Version is that of Kubernetes. It counts if no control plane tells its own.
	Version string
	// AllowsUnsupportedVersion is true if the spec accepts that its version has no support.
	AllowsUnsupportedVersion bool
	// BootDigests are those of the spec's boot configs, by node or pool. They are nil if the spec was not planned.
	BootDigests map[string]string
	// TargetsWithDigest are the nodes and pools whose first boot writes that digest on the Node.
	TargetsWithDigest []string
	VirtualIP         string
	Now               time.Time
}

// ExpectedPool is a pool of the spec.
type ExpectedPool struct {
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

// FormatProblems returns one line for each text, with all machines that have it.
func FormatProblems(problems []Problem) []string {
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

// ProblemsNotInTables returns the problems that the two tables and their notes do not show.
func (v ClusterView) ProblemsNotInTables(e ExpectedCluster) []Problem {
	c := v.newProblemCollector(e)
	c.checkControlPlanes()
	c.problems = nil
	c.checkBrokenChanges()
	c.addHealthFindings()
	return append(c.problems, v.findOutdatedBootConfigs(e)...)
}

// problemCollector collects the problems of one View.
type problemCollector struct {
	ClusterView
	Expected ExpectedCluster
	ready    map[string]bool
	problems []Problem
	// hasRootCause are the machines that have their line. What follows from its cause gets no further one.
	hasRootCause map[string]bool
}

func (v ClusterView) newProblemCollector(e ExpectedCluster) *problemCollector {
	return &problemCollector{ClusterView: v, Expected: e, ready: v.NodeReadiness(), problems: []Problem{}, hasRootCause: map[string]bool{}}
}

// Problems returns all problems, one for each cause.
func (v ClusterView) Problems(e ExpectedCluster) []Problem {
	c := v.newProblemCollector(e)
	c.checkBrokenChanges()
	c.checkControlPlanes()
	c.checkAddons()
	c.checkNodes()
	c.checkCordons()
	c.checkEtcdMembers()
	c.addHealthFindings()
	c.checkPoolDeadlines()
	c.checkVersionSupport()
	for _, p := range v.findOutdatedBootConfigs(e) {
		if !c.hasRootCause[p.Machine] {
			c.problems = append(c.problems, p)
		}
	}
	return c.problems
}

func (c *problemCollector) add(cause code.Code, machine, format string, args ...any) {
	c.problems = append(c.problems, Problem{Machine: machine, Code: cause, Text: fmt.Sprintf(format, args...)})
}

func (c *problemCollector) addRootCause(cause code.Code, machine, format string, args ...any) {
	if !c.hasRootCause[machine] {
		c.add(cause, machine, format, args...)
		c.hasRootCause[machine] = true
	}
}

// unreachableControlPlanes returns the control planes that were asked and did not answer.
func (c *problemCollector) unreachableControlPlanes() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.Silent)), func(name string) bool { return c.OutdatedRendezvous[name] })
}

func (c *problemCollector) checkControlPlanes() {
	for _, name := range c.unreachableControlPlanes() {
		c.addRootCause(code.ControlPlaneUnreachable, name, "%s", c.describeUnreachable(name))
	}
	if len(c.ControlPlanes) == 0 && len(c.OutdatedRendezvous) > 0 {
		c.add(code.RendezvousOutdated, "",
			`no control plane can tell its health, because the rendezvous is of an earlier release; see docs/upgrade.md, `+
				`"Update the rendezvous"`)
	}
	leaderless := slices.ContainsFunc(c.ControlPlanes, func(h rendezvous.Health) bool { return h.Etcd.Version != "" && !h.Etcd.HasLeader })
	led := slices.ContainsFunc(c.ControlPlanes, func(h rendezvous.Health) bool { return h.Etcd.HasLeader })
	noQuorum := leaderless && !led
	if noQuorum {
		c.add(code.EtcdNoQuorum, "", "%s", noQuorumMessage)
	}
	for _, h := range c.ControlPlanes {
		if h.InCluster {
			c.checkControlPlaneHealth(h, noQuorum)
		}
	}
	const seeStore = `see docs/troubleshooting.md, "Reset the store"`
	if c.Failure != nil && !noQuorum && len(c.ControlPlanes)+len(c.OutdatedRendezvous) > 0 {
		c.add(code.StoreUnavailable, "",
			"the store of the rendezvous does not answer, so no machine can join; power on more than half of the control "+
				"planes, or %s", seeStore)
	}
	for _, name := range slices.Sorted(maps.Keys(c.StoreProblems)) {
		if c.Failure == nil && !c.hasRootCause[name] {
			c.add(code.StoreMemberUnhealthy, name, "its member of the rendezvous' store: %s; %s", c.StoreProblems[name], seeStore)
		}
	}
}

func (c *problemCollector) describeUnreachable(name string) string {
	if own := c.nodeRecord(name); strings.Contains(own.Error, adviceSeparator) && !own.Closed {
		return own.Error
	}
	switch {
	case c.refusesConnections(name):
		return notListeningMessage
	case !slices.Contains(c.Expected.ControlPlanes, name): // an address of -via
		return c.Silent[name] + "; power the machine on, or correct -via"
	case c.Failure == nil && c.ready != nil && c.nodeRecord(name).Name == "" && !c.hasNode(name):
		return c.Silent[name] + "; it has never joined: boot it with its boot config, or remove it from the spec"
	}
	return fmt.Sprintf("%s; power it on, or %s if it is permanently lost", c.Silent[name], c.lostMachineAdvice(name))
}

// lostMachineAdvice says what to do about a dead machine. The only control plane cannot be removed.
func (c *problemCollector) lostMachineAdvice(name string) string {
	if slices.Equal(c.Expected.ControlPlanes, []string{name}) {
		return `restore a backup (docs/backup.md, "Restore")`
	}
	return "run " + c.Hints.Quoted("remove", "-off", name)
}

func (c *problemCollector) hasNode(name string) bool {
	_, exists := c.ready[name]
	return exists
}

func (c *problemCollector) checkControlPlaneHealth(h rendezvous.Health, noQuorum bool) {
	etcdDown := h.Etcd.Version == "" && !h.Etcd.External
	for _, note := range c.controlPlaneWarnings(h) {
		isAPIProblem := note.Code == code.APIServerUnavailable
		switch {
		case note.Code == code.ControlPlaneRemoved:
			c.addRootCause(note.Code, h.Node, "%s", note)
		case note.Code == code.EtcdNoQuorum && noQuorum:
			c.hasRootCause[h.Node] = true
		case isAPIProblem && (noQuorum || etcdDown || c.Checks.hasAPIFinding(h.Node)):
		case isAPIProblem && len(c.unreachableControlPlanes()) > 0 && c.ready == nil: // the endpoint may be the silent one's address
		case isAPIProblem && c.Expected.VirtualIP != "":
			c.addRootCause(note.Code, h.Node, "%s; it was asked at the VIP, so %s, and then /var/log/pods", note, health.KeepalivedAdvice)
		case isAPIProblem, note.Code == code.EtcdUnavailable:
			c.addRootCause(note.Code, h.Node, "%s; see journalctl -u kubelet and /var/log/pods there", note)
		case note.Code == code.EtcdNoQuorum:
			c.addRootCause(code.EtcdNoLeader, h.Node, "its member of etcd has no leader, although others have one; check its network")
		default:
			c.add(note.Code, h.Node, "%s", note)
		}
	}
}

func (c *problemCollector) checkNodes() {
	for _, m := range c.Machines(c.Expected.Nodes) {
		ready, exists := c.ready[m.Name]
		switch {
		case c.ready == nil && (c.Failure != nil || c.nodeRecord(m.Name).Closed || m.Role == credential.Worker):
			// Nothing is known. The line of the API, or that of a control plane that has not joined, says why.
		case exists && c.nodeRecord(m.Name).Revoked:
			c.reportRevoked(m.Name)
		case ready, c.mayBeUnreachable(m.Name):
		case exists:
			c.reportNotReady(m.Name)
		default:
			c.addRootCause(code.NodeMissing, m.Name, "it is in the spec and not in the cluster; %s", c.describeMissingNode(m))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.ready)) {
		switch {
		case slices.Contains(c.Expected.Nodes, name):
		case c.nodeRecord(name).Revoked:
			c.reportRevoked(name)
		case !c.mayBelongToPool(name):
			c.addRootCause(code.NodeNotInSpec, name, "it is in the cluster and not in the spec; add it to the spec, or run %s",
				c.removeCommandHint(name))
		case !c.ready[name] && !c.Checks.hasFinding(health.SeverityStarting, name, health.AboutNode):
			c.reportNotReady(name)
		}
	}
}

func (c *problemCollector) checkCordons() {
	for _, name := range slices.Sorted(maps.Keys(c.Marks)) {
		if c.Marks[name].Cordoned && !c.hasRootCause[name] && !c.Checks.hasFinding(health.SeverityBroken, name, health.AboutChange) {
			c.add(code.ChangeUnfinished, name,
				"gen apply or gen remove has cordoned it and not finished; if the command is no longer running, run it again")
		}
	}
}

// mayBeUnreachable reports whether a control plane may be the one at an address of -via that does not answer.
func (c *problemCollector) mayBeUnreachable(name string) bool {
	answered := slices.ContainsFunc(c.ControlPlanes, func(h rendezvous.Health) bool { return h.Node == name })
	unnamed := slices.ContainsFunc(c.unreachableControlPlanes(),
		func(silent string) bool { return !slices.Contains(c.Expected.ControlPlanes, silent) })
	return unnamed && !answered && slices.Contains(c.Expected.ControlPlanes, name)
}

func (c *problemCollector) reportNotReady(name string) {
	c.addRootCause(code.NodeNotReady, name, "NotReady; see kubectl describe node %s, or %s if it is permanently lost", name,
		c.lostMachineAdvice(name))
}

func (c *problemCollector) reportRevoked(name string) {
	c.addRootCause(code.NodeRevoked, name, "its credential is revoked, but its Node is still in the cluster; run %s",
		c.removeCommandHint(name))
}

func (c *problemCollector) removeCommandHint(name string) string {
	if c.ready[name] {
		return c.Hints.Quoted("remove", name)
	}
	return c.Hints.Quoted("remove", "-off", name)
}

func (c *problemCollector) describeMissingNode(m MachineProgress) string {
	switch record := c.nodeRecord(m.Name); {
	case record.Revoked:
		return "its credential is revoked: remove it from the spec, or run " + c.Hints.Quoted("reopen", m.Name)
	case record.Error != "":
		return m.describeError()
	case record.Closed:
		return "its Node was deleted: reboot it, or run " + c.Hints.Quoted("reopen", m.Name) + " and install it again"
	case m.WaitsFor != "":
		return "it waits for " + m.WaitsFor + ": " + m.Advice
	case record.Machine == "" && record.Reopened > 0:
		return "boot a blank machine with its boot config"
	}
	return m.Advice
}

// mayBelongToPool reports whether a Node is of one of the spec's pools, or nothing can say that it is not.
func (c *problemCollector) mayBelongToPool(name string) bool {
	if pool := c.poolName(name); pool != "" {
		return slices.ContainsFunc(c.Expected.Pools, func(p ExpectedPool) bool { return p.Name == pool })
	}
	record := c.nodeRecord(name)
	restored := record.Closed && record.Machine == "" && record.Role == credential.Worker
	return len(c.Expected.Pools) > 0 && (restored || c.Failure != nil)
}

// checkEtcdMembers compares the members of etcd with the control planes of the spec.
func (c *problemCollector) checkEtcdMembers() {
	var first rendezvous.Health
	for _, h := range c.ControlPlanes {
		if h.Etcd.Members == nil {
			continue
		}
		if first.Node == "" {
			first = h
		}
		if h.Etcd.ClusterID != first.Etcd.ClusterID {
			c.addRootCause(code.EtcdSplit, h.Node,
				"its etcd and that of %s belong to different clusters; power off the one with the wrong data",
				first.Node)
		}
	}
	if first.Node == "" {
		return
	}
	var voters []string
	for _, m := range first.Etcd.Members {
		joining := slices.ContainsFunc(c.Expected.ControlPlanes, func(name string) bool { return c.hasRootCause[name] })
		switch {
		case m.Name == "" && !joining:
			c.add(code.EtcdMemberUnstarted, "", "etcd has a member that has never started; remove it with etcdctl member remove")
		case m.Name == "":
		case !slices.Contains(c.Expected.ControlPlanes, m.Name):
			c.addRootCause(code.EtcdMemberNotInSpec, m.Name,
				"it is an etcd member, but not a control plane of the spec; add it to the spec, or run %s",
				c.removeCommandHint(m.Name))
		case !m.Learner:
			voters = append(voters, m.Name)
		}
	}
	for _, name := range c.Expected.ControlPlanes {
		if !slices.Contains(voters, name) && !c.mayBeUnreachable(name) {
			c.addRootCause(code.EtcdMemberMissing, name, "it is not a voting member of etcd; run %s, and install it again",
				c.removeCommandHint(name))
		}
	}
}

func (c *problemCollector) checkPoolDeadlines() {
	for _, p := range c.Expected.Pools {
		if slices.ContainsFunc(c.Pools, func(r rendezvous.PoolRecord) bool { return r.Name == p.Name && r.Revoked }) {
			continue
		}
		onPurpose := c.Hints.Quoted("revoke", p.Name) + " if no more machines should join the pool"
		later := "set a later date and renew its boot config, or run " + onPurpose
		until := p.JoinUntil.UTC().Format(time.DateOnly)
		switch left := p.JoinUntil.Sub(c.Expected.Now); {
		case p.JoinUntil.IsZero() || left >= expiryWarningPeriod:
		case left < 0:
			c.add(code.PoolJoinExpired, p.Name, "the pool's joinUntil has passed on %s; %s", until, later)
		default:
			c.add(code.PoolJoinExpiring, p.Name, "the pool's joinUntil is on %s; %s", until, later)
		}
	}
}

func (c *problemCollector) checkVersionSupport() {
	var versions []string
	for _, h := range c.ControlPlanes {
		if h.Kubernetes != "" {
			versions = append(versions, h.Kubernetes)
		}
	}
	if versions == nil {
		versions = []string{c.Expected.Version}
	}
	for _, text := range versions {
		version, _ := kube.Parse(text) // one that is newer than gen counts as supported
		if !version.IsSupported(c.Expected.Now) && !c.Expected.AllowsUnsupportedVersion {
			c.add(code.KubernetesUnsupported, "", "Kubernetes %s has had no security fixes since %s; see docs/upgrade.md",
				version.MinorNumber(),
				version.EndOfLifeDate())
			return
		}
	}
}

// findOutdatedBootConfigs returns the machines that have joined from another boot config than the spec's.
func (v ClusterView) findOutdatedBootConfigs(e ExpectedCluster) (problems []Problem) {
	for _, name := range slices.Sorted(maps.Keys(v.Marks)) {
		has := v.Marks[name].BootConfig
		want := e.BootDigests[cmp.Or(v.poolName(name), name)]
		if has != "" && has != rendezvous.BootConfigApplied && want != "" && has != want {
			text := "the spec has changed since its boot config; run " + v.Hints.Quoted("apply")
			problems = append(problems, Problem{name, code.BootConfigOutdated, text})
		}
	}
	if len(v.Checks.OutdatedControlPlanes) == 0 { // else the last gen apply was of a release that left no mark, and Notes has the line
		problems = append(problems, v.findUnknownBootConfigs(e)...)
	}
	return problems
}

// digestGracePeriod is how long a machine may take to write its digest after it has joined.
const digestGracePeriod = 2 * time.Minute

// findUnknownBootConfigs returns the machines that gen apply has never compared, and that do not say what they have booted from.
func (v ClusterView) findUnknownBootConfigs(e ExpectedCluster) (problems []Problem) {
	for _, name := range slices.Sorted(maps.Keys(v.Marks)) {
		if v.Marks[name].BootConfig == "" && slices.Contains(e.TargetsWithDigest, cmp.Or(v.poolName(name), name)) &&
			!v.isRecentlyBooted(name, digestGracePeriod) {
			text := "its Node does not name its boot config, which may be an outdated one of an earlier release; run " +
				v.Hints.Quoted("apply")
			problems = append(problems, Problem{name, code.BootConfigUnknown, text})
		}
	}
	return problems
}
