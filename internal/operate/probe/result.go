package probe

import (
	"errors"
	"fmt"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/operate/session"
	"muster/internal/rendezvous/health"
)

// The names of the checks that run on each node. gen apply stores these names in the cluster.
const (
	CheckPodStart     = "pod start"
	CheckPodTraffic   = "pod traffic"
	CheckLargePackets = "large packets"
	CheckServices     = "Services"
	CheckDNS          = "DNS"
)

// AllChecks lists the names of all checks.
var AllChecks = []string{CheckPodStart, CheckPodTraffic, CheckLargePackets, CheckServices, CheckDNS}

// Result is the outcome of TestNodes. A check that is neither in Passed nor in Findings was skipped.
type Result struct {
	// Passed lists the passed checks, by node name.
	Passed map[string][]string
	// Findings lists the problems. The About field of a finding is the name of its check.
	Findings []health.Finding
}

func buildResult(testNodes []*testNode) Result {
	r := Result{Passed: map[string][]string{}}
	for _, m := range testNodes {
		m.evaluatePodStart()
		m.evaluatePeerTraffic()
		r.Passed[m.Name] = m.passed
		r.Findings = append(r.Findings, m.findings...)
	}
	return r
}

func (m *testNode) addFinding(cause code.Code, level health.Severity, check, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	m.findings = append(m.findings, health.Finding{Code: cause, Level: level, Machine: m.Name, About: check, Text: text})
}

func (m *testNode) evaluatePodStart() {
	switch {
	case errors.Is(m.failure, session.ErrNodeFull):
		m.addFinding(code.NotTested, health.SeverityNote, CheckPodStart, "not tested, because %v", m.failure)
	case errors.Is(m.failure, session.ErrPodRefused):
		m.addFinding(code.PodTestFailed, health.SeverityBroken, CheckPodStart, "%v", m.failure)
	case m.failure != nil:
		m.addFinding(code.PodTestFailed, health.SeverityBroken, CheckPodStart, "the test pod failed: %v; see kubectl describe node %s",
			m.failure,
			m.Name)
	default:
		m.passed = append(m.passed, CheckPodStart)
	}
}

// failedWithAllPeers reports whether a check has failed between this node and all of its peers.
func (m *testNode) failedWithAllPeers(check string) bool {
	return len(m.peers) > 0 && len(m.missed[check]) == len(m.peers)
}

// unreachedPeers returns the peers with which a check has failed. A peer that fails with all of its own peers is
// considered the cause, and is omitted, unless this node fails with all peers too.
func (m *testNode) unreachedPeers(check string) []*testNode {
	return pick.Where(m.missed[check], func(peer *testNode) bool { return m.failedWithAllPeers(check) || !peer.failedWithAllPeers(check) })
}

func (m *testNode) evaluatePeerTraffic() {
	const seeNetwork = "check the node's firewall and recent updates, and the log of its CNI pod"
	switch lost := m.unreachedPeers(CheckPodTraffic); {
	case m.failure != nil:
		return
	case m.failedWithAllPeers(CheckPodTraffic):
		m.addFinding(code.PodNetworkBroken, health.SeverityBroken, CheckPodTraffic, "a new pod cannot reach pods on other nodes; %s",
			seeNetwork)
		return
	case len(lost) > 0:
		m.addFinding(code.PodNetworkBroken, health.SeverityBroken, CheckPodTraffic, "a new pod cannot reach a pod on %s; %s",
			session.JoinNames(lost),
			seeNetwork)
		return
	}
	m.passed = append(m.passed, CheckPodTraffic)
	switch lost := m.unreachedPeers(CheckLargePackets); {
	case len(lost) > 0:
		m.addFinding(code.LargePacketsDropped, health.SeverityBroken, CheckLargePackets,
			"large packets to pods on %s are dropped (pod MTU %d); lower the MTU of the CNI plugin, "+
				"or fix the MTU between the nodes", session.JoinNames(lost), m.mtu)
	case m.udpUnavailable:
		m.addFinding(code.NotTested, health.SeverityNote, CheckLargePackets,
			"large packets were not tested, because a small UDP packet to another pod got no ICMP reply")
	default:
		m.passed = append(m.passed, CheckLargePackets)
	}
}
