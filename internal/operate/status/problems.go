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

// ExpectedCluster describes the cluster that the spec defines.
type ExpectedCluster struct {
	Nodes, ControlPlanes []string
	Pools                []ExpectedPool
	// Version is the spec's Kubernetes version. It is used only if no control plane reports a running version.
	Version string
	// AllowsUnsupportedVersion is true if the spec accepts a Kubernetes version that is out of support.
	AllowsUnsupportedVersion bool
	// BootDigests maps each node and pool to the digest of its boot config. It is nil if the spec was not planned.
	BootDigests map[string]string
	// TargetsWithDigest lists the nodes and pools whose first boot records the boot config's digest on the Node.
	TargetsWithDigest []string
	VirtualIP         string
	Now               time.Time
}

// ExpectedPool is a pool that the spec defines.
type ExpectedPool struct {
	Name      string
	JoinUntil time.Time
}

// Problem is a condition of the cluster that the user has to fix.
type Problem struct {
	// Machine is the name of a node or pool. It is empty for a cluster-wide problem.
	Machine string    `json:"machine"`
	Code    code.Code `json:"code"`
	// Text describes the problem and the fix.
	Text string `json:"text"`
}

// FormatProblems returns one line for each distinct problem text, prefixed with all affected machines.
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

// ProblemsNotInTables returns the problems that are not already shown by the machine table, or by the health table and
// its warnings. The notes about runs follow them.
func (v ClusterView) ProblemsNotInTables(e ExpectedCluster) []Problem {
	c := v.newProblemCollector(e)
	c.checkControlPlanes()
	c.problems = nil
	c.checkBrokenChanges()
	c.addHealthFindings()
	// gen apply, which is the fix for an outdated boot config, skips a NotReady machine.
	outdated := slices.DeleteFunc(v.findOutdatedBootConfigs(e), func(p Problem) bool { return c.hasNode(p.Machine) && !c.ready[p.Machine] })
	return slices.Concat(v.withoutMaintenance(append(c.problems, outdated...)), v.maintenanceNotes(), v.runNotes(),
		v.outdatedRendezvous())
}

// problemCollector compares a ClusterView with the spec, and collects the problems.
type problemCollector struct {
	ClusterView
	Expected ExpectedCluster
	ready    map[string]bool
	problems []Problem
	// hasRootCause marks the machines whose root cause is already reported. Symptoms of that cause are not reported
	// again.
	hasRootCause map[string]bool
}

func (v ClusterView) newProblemCollector(e ExpectedCluster) *problemCollector {
	return &problemCollector{ClusterView: v, Expected: e, ready: v.NodeReadiness(), problems: []Problem{}, hasRootCause: map[string]bool{}}
}

// Problems returns all problems of the cluster, one for each root cause.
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
	return v.withoutMaintenance(c.problems)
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

func (c *problemCollector) checkControlPlanes() {
	for _, name := range slices.Sorted(maps.Keys(c.Silent)) {
		c.addRootCause(code.ControlPlaneUnreachable, name, "%s", c.describeUnreachable(name))
	}
	if c.isTooOutdatedToJudge() {
		c.problems = append(c.problems, c.outdatedRendezvous()...)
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
	const seeStore = `see docs/operate/troubleshooting.md, "Reset the store"`
	if c.Failure != nil && !noQuorum && c.HasResponse() {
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
	case !slices.Contains(c.Expected.ControlPlanes, name): // The name is a host that the user passed with -via.
		return c.Silent[name] + "; power the machine on, or correct -via"
	case c.Failure == nil && c.ready != nil && c.nodeRecord(name).Name == "" && !c.hasNode(name):
		return c.Silent[name] + "; it has never joined: boot it with its boot config, or remove it from the spec"
	}
	return fmt.Sprintf("%s; power it on, or %s if it is permanently lost", c.Silent[name], c.lostMachineAdvice(name))
}

// lostMachineAdvice returns the fix for a permanently lost machine. If the machine is the only control plane, the fix
// is a restore instead of a removal.
func (c *problemCollector) lostMachineAdvice(name string) string {
	if slices.Equal(c.Expected.ControlPlanes, []string{name}) {
		return `restore a backup (docs/operate/backup.md, "Restore")`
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
		case isAPIProblem && len(slices.Sorted(maps.Keys(c.Silent))) > 0 && c.ready == nil: // the endpoint may be an unreachable machine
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
			// The machine's state is unknown. Another problem reports the cause: an unavailable API server, or a
			// control plane that has not joined.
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
				"gen apply, drain or remove has cordoned it and not finished; if the command is no longer running, run it again")
		}
	}
}

// mayBeUnreachable reports whether a control plane could be behind an unreachable host that the user passed with -via.
func (c *problemCollector) mayBeUnreachable(name string) bool {
	answered := slices.ContainsFunc(c.ControlPlanes, func(h rendezvous.Health) bool { return h.Node == name })
	unnamed := slices.ContainsFunc(slices.Sorted(maps.Keys(c.Silent)),
		func(silent string) bool { return !slices.Contains(c.Expected.ControlPlanes, silent) })
	return unnamed && !answered && slices.Contains(c.Expected.ControlPlanes, name)
}

func (c *problemCollector) reportNotReady(name string) {
	switch f := c.notReadyFinding(name); f.Fault {
	case "":
		c.addRootCause(code.NodeNotReady, name, "NotReady; see kubectl describe node %s, or %s if it is permanently lost", name,
			c.lostMachineAdvice(name))
	case health.FaultSilent:
		c.addRootCause(code.NodeNotReady, name, "%s; %s if it is permanently lost", f.Text, c.lostMachineAdvice(name))
	default:
		c.addRootCause(code.NodeNotReady, name, "%s", f.Text)
	}
}

// notReadyFinding returns the finding that says why a machine is NotReady, or the zero value if no rendezvous says it.
func (c *problemCollector) notReadyFinding(name string) health.Finding {
	for _, f := range c.Checks.findings() {
		if f.Machine == name && f.Fault != "" {
			return f
		}
	}
	return health.Finding{}
}

func (c *problemCollector) reportRevoked(name string) {
	c.addRootCause(code.NodeRevoked, name, "its credential is revoked, but its Node is still in the cluster; run %s",
		c.removeCommandHint(name))
}

func (c *problemCollector) removeCommandHint(name string) string {
	switch fault := c.notReadyFinding(name).Fault; {
	case c.ready[name], fault == health.FaultCNI, fault == health.FaultOther:
		return c.Hints.Quoted("remove", name)
	case fault == health.FaultRuntime:
		return c.Hints.Quoted("remove", "-off", name) + " after you have powered it off"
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

// mayBelongToPool reports whether a Node belongs to one of the spec's pools. It also returns true if that cannot be
// ruled out.
func (c *problemCollector) mayBelongToPool(name string) bool {
	if pool := c.poolName(name); pool != "" {
		return slices.ContainsFunc(c.Expected.Pools, func(p ExpectedPool) bool { return p.Name == pool })
	}
	record := c.nodeRecord(name)
	restored := record.Closed && record.Machine == "" && record.Role == credential.Worker
	return len(c.Expected.Pools) > 0 && (restored || c.Failure != nil)
}

// checkEtcdMembers compares etcd's member list with the control planes of the spec.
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
		version, _ := kube.Parse(text) // A version that is newer than gen counts as supported.
		if !version.IsSupported(c.Expected.Now) && !c.Expected.AllowsUnsupportedVersion {
			c.add(code.KubernetesUnsupported, "", "Kubernetes %s has had no security fixes since %s; see docs/operate/upgrade.md",
				version.MinorNumber(),
				version.EndOfLifeDate())
			return
		}
	}
}

// findOutdatedBootConfigs reports the machines that joined with a boot config that differs from the spec's current
// one.
func (v ClusterView) findOutdatedBootConfigs(e ExpectedCluster) (problems []Problem) {
	for _, name := range slices.Sorted(maps.Keys(v.Marks)) {
		has := v.Marks[name].BootConfig
		want := e.BootDigests[cmp.Or(v.poolName(name), name)]
		if has != "" && has != rendezvous.BootConfigApplied && want != "" && has != want {
			text := "the spec has changed since its boot config; run " + v.Hints.Quoted("apply")
			problems = append(problems, Problem{name, code.BootConfigOutdated, text})
		}
	}
	return append(problems, v.findUnknownBootConfigs(e)...)
}

// digestGracePeriod is how long a machine may take after joining to record its boot config's digest on its Node.
const digestGracePeriod = 2 * time.Minute

// findUnknownBootConfigs reports the machines whose Node has no boot config digest, and that gen apply has never
// compared with the spec.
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
