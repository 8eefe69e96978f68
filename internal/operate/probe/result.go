package probe

import (
	"errors"
	"fmt"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/operate/session"
	"muster/internal/rendezvous/health"
)

// The checks of one node. gen apply stores these names in the cluster.
const (
	PodStart     = "pod start"
	PodTraffic   = "pod traffic"
	LargePackets = "large packets"
	Services     = "Services"
	DNS          = "DNS"
)

// Checks lists all checks.
var Checks = []string{PodStart, PodTraffic, LargePackets, Services, DNS}

// Result is the outcome of one test. A check that has neither passed nor a finding was skipped.
type Result struct {
	// Passed has checks by node.
	Passed map[string][]string
	// Findings have the check in About.
	Findings []health.Finding
}

func resultOf(members []*member) Result {
	r := Result{Passed: map[string][]string{}}
	for _, m := range members {
		m.judgeStart()
		m.judgePeers()
		r.Passed[m.Name] = m.passed
		r.Findings = append(r.Findings, m.findings...)
	}
	return r
}

func (m *member) report(cause code.Code, level health.Severity, check, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	m.findings = append(m.findings, health.Finding{Code: cause, Level: level, Machine: m.Name, About: check, Text: text})
}

func (m *member) judgeStart() {
	switch {
	case errors.Is(m.failure, session.ErrFull):
		m.report(code.NotTested, health.Note, PodStart, "not tested, because %v", m.failure)
	case errors.Is(m.failure, session.ErrPodRefused):
		m.report(code.PodTestFailed, health.Broken, PodStart, "%v", m.failure)
	case m.failure != nil:
		m.report(code.PodTestFailed, health.Broken, PodStart, "the test pod failed: %v; see kubectl describe node %s", m.failure, m.Name)
	default:
		m.passed = append(m.passed, PodStart)
	}
}

// lostAll reports whether a check has failed with all of a member's peers.
func (m *member) lostAll(check string) bool {
	return len(m.peers) > 0 && len(m.missed[check]) == len(m.peers)
}

// unreached leaves out a peer that fails with everyone, unless the member does so too.
func (m *member) unreached(check string) []*member {
	return pick.Where(m.missed[check], func(peer *member) bool { return m.lostAll(check) || !peer.lostAll(check) })
}

func (m *member) judgePeers() {
	const seeNetwork = "check the node's firewall and recent updates, and the log of its CNI pod"
	switch lost := m.unreached(PodTraffic); {
	case m.failure != nil:
		return
	case m.lostAll(PodTraffic):
		m.report(code.PodNetworkBroken, health.Broken, PodTraffic, "a new pod cannot reach pods on other nodes; %s", seeNetwork)
		return
	case len(lost) > 0:
		m.report(code.PodNetworkBroken, health.Broken, PodTraffic, "a new pod cannot reach a pod on %s; %s", session.NamesOf(lost),
			seeNetwork)
		return
	}
	m.passed = append(m.passed, PodTraffic)
	switch lost := m.unreached(LargePackets); {
	case len(lost) > 0:
		m.report(code.LargePacketsDropped, health.Broken, LargePackets,
			"large packets to pods on %s are dropped (pod MTU %d); lower the MTU of the CNI plugin, "+
				"or fix the MTU between the nodes", session.NamesOf(lost), m.mtu)
	case m.noUDP:
		m.report(code.NotTested, health.Note, LargePackets,
			"large packets were not tested, because a small UDP packet to another pod got no ICMP reply")
	default:
		m.passed = append(m.passed, LargePackets)
	}
}
