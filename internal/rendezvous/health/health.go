// Package health is the one definition of a cluster that works. Each control plane runs Check, because it needs no new
// credential for that, which a dead controller manager would not sign. gen status, apply, remove and restore merge the reports.
package health

import (
	"cmp"
	"errors"
	"net/netip"
	"slices"

	"muster/internal/base/code"
)

// CheckOptions is what the spec says about the cluster.
type CheckOptions struct {
	// DNS is true if the cluster has kubeadm's CoreDNS.
	DNS bool `json:"dns,omitempty"`
	// Daemons are the DaemonSets of which each node needs a pod.
	Daemons []string `json:"daemons,omitempty"`
	// PodSubnet is set if pods get their IP addresses from their Node's part of it.
	PodSubnet netip.Prefix `json:"podSubnet,omitzero"`
	VirtualIP string       `json:"virtualIP,omitempty"`
	// Workloads asks for the users' workloads too, which gen apply counts itself.
	Workloads bool `json:"workloads,omitempty"`
	// OnlyOverview asks for an Overview in place of all checks.
	OnlyOverview bool `json:"onlyOverview,omitempty"`
}

// Severity says what a finding means for people.
type Severity string

const (
	// SeverityBroken is something that does not work, or that should have been read and could not be.
	SeverityBroken Severity = "broken"
	// SeverityRisk needs a person, although the cluster works.
	SeverityRisk Severity = "risk"
	// SeverityStarting is a part of the system that has not had its time yet.
	SeverityStarting Severity = "starting"
	// SeverityNote is no problem of the cluster.
	SeverityNote Severity = "note"
)

// The subjects that callers treat in their own way.
const (
	AboutNode           = "node"
	AboutChange         = "change"
	AboutLocalAPIServer = "kube-apiserver"
	AboutEndpoint       = "endpoint"
	AboutReadError      = "reading"
)

// Finding is one thing to say.
type Finding struct {
	// Code is empty in the reports of releases up to c24c573b, until FillMissingCodes sets it.
	Code  code.Code `json:"code,omitzero"`
	Level Severity  `json:"level"`
	// Machine is empty for the whole cluster.
	Machine string `json:"machine,omitempty"`
	// About stays the same while the cause does. Text may change, as with the name of a pod.
	About string `json:"about"`
	// Text says what is wrong, and what to do.
	Text string `json:"text"`
	// Movable is true for the pod of a Deployment, which takes its problem along to another node.
	Movable bool `json:"movable,omitempty"`
}

func (f Finding) String() string { return cmp.Or(f.Machine, "cluster") + ": " + f.Text }

// IsProblem reports whether a person has to act.
func (f Finding) IsProblem() bool { return f.Level == SeverityBroken || f.Level == SeverityRisk }

// HasSameCause reports whether two findings have the same cause.
func (f Finding) HasSameCause(other Finding) bool {
	return f.Machine == other.Machine && f.About == other.About
}

// Report is what one control plane has found.
type Report struct {
	Node string `json:"node"`
	// Local is what only this control plane can know.
	Local []Finding `json:"own,omitempty"`
	// Read is true if an API server has answered. Cluster is what its objects show.
	Read    bool      `json:"read"`
	Cluster []Finding `json:"cluster,omitempty"`
	// Checks lists those of OptionalChecks that this rendezvous has. It is empty for the releases up to c24c573b.
	Checks   []string  `json:"checks,omitempty"`
	Overview *Overview `json:"overview,omitempty"`
	// Refused says why its rendezvous refuses machines of pools, by their names.
	Refused map[string]string `json:"refused,omitempty"`
}

// OptionalChecks names the checks that an earlier rendezvous with a Report may lack. Add each new check.
var OptionalChecks = []string{"APIServices", "taints", "workloads"}

// ErrOutdatedRendezvous says that a rendezvous cannot make a Report.
var ErrOutdatedRendezvous = errors.New(`the rendezvous is of an earlier release; see docs/upgrade.md, "Update the rendezvous"`)

// ReportResponse is the answer to a request for a Report. Earlier releases answer with a StatusReport, which has no such key.
type ReportResponse struct {
	Health *Report `json:"health"`
}

func hasFindingAbout(findings []Finding, about string) bool {
	return slices.ContainsFunc(findings, func(f Finding) bool { return f.About == about })
}

// Merge returns one finding for each cause.
func Merge(reports []Report) []Finding {
	var local []Finding
	var best Report
	endpointWorks := false
	for _, r := range reports {
		local = append(local, r.Local...)
		if !r.Read {
			continue
		}
		endpointWorks = endpointWorks || !hasFindingAbout(r.Local, AboutEndpoint)
		hasMoreChecks := len(r.Checks) > len(best.Checks) && !hasFindingAbout(r.Cluster, AboutReadError)
		if !best.Read || hasFindingAbout(best.Cluster, AboutReadError) || hasMoreChecks {
			best = r
		}
	}
	var merged []Finding
	for _, f := range slices.Concat(local, best.Cluster) {
		if !endpointWorks && f.About == AboutEndpoint {
			f.Machine = ""
		}
		follows := !endpointWorks && f.About == AboutNode // kubelets report through the endpoint
		if !follows && !slices.ContainsFunc(merged, f.HasSameCause) {
			merged = append(merged, f)
		}
	}
	return merged
}
