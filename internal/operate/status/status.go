// Package status shows people how far the machines of a cluster are, and how its control planes are. It gets the
// answers of the rendezvous, and asks nobody itself.
package status

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"muster/internal/base/hint"
	"muster/internal/base/problem"
	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
)

// ClusterView is everything that the control planes said at one time.
type ClusterView struct {
	// StatusReport has all machines of the spec, also those that the rendezvous has not heard of.
	rendezvous.StatusReport
	// ControlPlanes are those that told their health, and Silent says of the others why they did not, by name.
	ControlPlanes []rendezvous.Health `json:"controlPlanes,omitempty"`
	Silent        map[string]string   `json:"silent,omitempty"`
	// Failure says why there is no report of the store.
	Failure error `json:"-"`
	// OutdatedRendezvous are those of Silent that answer, but with the rendezvous of a release that tells no health.
	OutdatedRendezvous map[string]bool `json:"-"`
	// StoreProblems say what is wrong with the store on single control planes, if each was asked.
	StoreProblems map[string]string `json:"-"`
	// Marks are nil unless they were asked for.
	Marks map[string]rendezvous.NodeMarks `json:"-"`
	// Checks are empty unless they were asked for.
	Checks CheckResults `json:"-"`
	// RenewsCertificates is true if a timer renews the certificates.
	RenewsCertificates bool `json:"-"`
	// Hints formats the commands that problems suggest.
	Hints hint.Formatter `json:"-"`
}

// adviceSeparator separates an error from its advice.
const adviceSeparator = "; what to do: "

// StepNoContact is the step of a machine that has not called the rendezvous.
const StepNoContact = "not heard of yet"

// stepPreparing is the step of a control plane that refuses connections before it has called the rendezvous.
const stepPreparing = "on, preparing"

// refusesConnections reports whether a control plane refuses connections, in the words of Unix or of Windows. It is on then: a
// machine that is off does not answer at all.
func (v ClusterView) refusesConnections(name string) bool {
	return strings.Contains(v.Silent[name], "connection refused") || strings.Contains(v.Silent[name], "actively refused")
}

// notListeningMessage says what to do about a control plane that refuses connections.
const notListeningMessage = "the machine is on, but its rendezvous does not listen, which starts after the packages are installed: " +
	"see its console, or journalctl -u muster-prepare -u muster-rendezvous there"

// MachineProgress is how far one machine is.
type MachineProgress struct {
	Name string
	Role rendezvous.Role
	// Ready is true if it has joined, and Kubernetes says that it is Ready.
	Ready bool
	Step  string
	// Since is how long it has been at the step.
	Since string
	// WaitsFor names whom it waits for, Error is its last one, and Advice says what to do about either.
	WaitsFor, Error, Advice string
}

// Machines returns the machines with these names.
func (v ClusterView) Machines(names []string) []MachineProgress {
	ready := v.NodeReadiness()
	nodes := map[string]rendezvous.Node{}
	for _, n := range v.Nodes {
		nodes[n.Name] = n
	}
	all := make([]MachineProgress, len(names))
	for i, name := range names {
		n := nodes[name]
		m := MachineProgress{Name: name, Role: n.Role, Step: n.Step, Since: rendezvous.Age(v.Now, n.Since)}
		if n.Step == StepNoContact && v.refusesConnections(name) {
			m.Step = stepPreparing
		}
		// A restored cluster has the Node of a control plane before that has joined anew. A worker may have joined by hand.
		if m.Ready = ready[name] && (n.Closed || n.Role == credential.Worker); !m.Ready {
			m.WaitsFor, m.Advice = v.describeWait(n, ready != nil)
		}
		if failure, advice, found := strings.Cut(n.Error, adviceSeparator); found {
			m.Error, m.Advice = failure, advice
		} else if m.Error = cmp.Or(n.Error, n.Refused, v.Remarks[name]); n.Error != "" {
			m.Advice = "see its console, or run journalctl -u 'muster-*' -u kubelet on it"
		}
		all[i] = m
	}
	return all
}

// describeWait returns whom a machine that is not Ready waits for, and what to do if that takes too long.
func (v ClusterView) describeWait(n rendezvous.Node, apiAnswers bool) (whom, advice string) {
	own := slices.IndexFunc(v.ControlPlanes, func(h rendezvous.Health) bool { return h.Node == n.Name })
	silent := slices.Sorted(maps.Keys(v.Silent))
	switch {
	case n.Revoked:
		return "you", "its credential is revoked: to let it join again, run " + v.Hints.Quoted("reopen", n.Name)
	case own >= 0 && v.ControlPlanes[own].Restore.WaitsForBackup:
		return "the backup", "run " + v.Hints.Command("restore", "FILE") + " with the backup that its boot config was written for"
	case n.Closed && !apiAnswers:
		return "the API server", "see journalctl -u kubelet and /var/log/pods on a control plane"
	case n.Closed:
		return "its kubelet and the CNI plugin", "see kubectl describe node " + n.Name +
			"; if the machine was reinstalled, run " + v.Hints.Quoted("reopen", n.Name)
	case v.refusesConnections(n.Name):
		return "", notListeningMessage
	case v.Silent[n.Name] != "" || (n.Role == credential.Worker && n.Step == StepNoContact && v.Init.Committed != nil):
		return "", "boot it with its boot config, or see its console"
	case v.Store.UID == "" && len(silent) > 0 &&
		!slices.ContainsFunc(silent, func(name string) bool { return !v.refusesConnections(name) }):
		return problem.Names(silent), "see the consoles of the control planes, which are on"
	case v.Store.UID == "" && len(silent) > 0:
		return problem.Names(silent), "power on the spec's first control plane, and enough others for a quorum"
	case v.Store.UID == "":
		return "the store of the control planes", "see the consoles of the control planes"
	case v.Init.Committed == nil && v.Init.Holder == "":
		return "a control plane to run kubeadm init", "see the consoles of the control planes"
	case v.Init.Committed == nil && v.Init.Holder != n.Name:
		return v.Init.Holder + ", which runs kubeadm init", "see the console of " + v.Init.Holder
	case n.Role == credential.ControlPlane && v.Init.Committed != nil && v.Join.Holder != "" && v.Join.Holder != n.Name:
		return v.Join.Holder + ", which joins first", "see the console of " + v.Join.Holder
	}
	return "", "see its console"
}

// Summary is one line about the whole cluster.
func (v ClusterView) Summary() string {
	var refusal *rendezvous.Error
	switch {
	case errors.As(v.Failure, &refusal):
		return refusal.Message
	case v.Failure != nil:
		return v.Failure.Error()
	}
	return v.StatusReport.Summary()
}
