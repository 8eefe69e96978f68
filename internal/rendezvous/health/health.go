// Package health is the single definition of a healthy cluster. gen status, apply, remove and restore all use it.
// Start reading at Check and Merge.
//
// Each control plane runs Check, and gen merges the reports. Running the checks in gen would need a new client
// certificate, which cannot be signed while the controller manager is down.
package health

import (
	"cmp"
	"errors"
	"net/netip"
	"slices"

	"muster/internal/base/code"
)

// CheckOptions describes what the spec expects of the cluster, and selects the checks to run.
type CheckOptions struct {
	// DNS is true if the cluster should run kubeadm's CoreDNS.
	DNS bool `json:"dns,omitempty"`
	// Daemons names the DaemonSets that must have a pod on every node.
	Daemons []string `json:"daemons,omitempty"`
	// PodSubnet is the cluster's pod subnet. It is set only if pods get their IP addresses from their Node's podCIDR.
	PodSubnet netip.Prefix `json:"podSubnet,omitzero"`
	VirtualIP string       `json:"virtualIP,omitempty"`
	// Workloads enables the check of user workloads. gen apply tracks these workloads itself.
	Workloads bool `json:"workloads,omitempty"`
	// LogQuery is true if the kubelets serve their journals, so that findings may suggest gen logs.
	LogQuery bool `json:"logQuery,omitempty"`
	// OnlyOverview skips all checks, and requests an Overview instead.
	OnlyOverview bool `json:"onlyOverview,omitempty"`
}

// Severity classifies how serious a finding is.
type Severity string

const (
	// SeverityBroken means that a component does not work, or that its state could not be read.
	SeverityBroken Severity = "broken"
	// SeverityRisk means that the cluster works, but the user has to act.
	SeverityRisk Severity = "risk"
	// SeverityStarting means that a system component is still within its startup grace period.
	SeverityStarting Severity = "starting"
	// SeverityNote marks information that is not a problem of the cluster.
	SeverityNote Severity = "note"
)

// These are the values of Finding.About that callers handle specially.
const (
	AboutNode           = "node"
	AboutChange         = "change"
	AboutLocalAPIServer = "kube-apiserver"
	AboutEndpoint       = "endpoint"
	AboutReadError      = "reading"
)

// Finding is one result of a health check.
type Finding struct {
	// Code is empty in reports from releases up to c24c573b.
	Code  code.Code `json:"code,omitzero"`
	Level Severity  `json:"level"`
	// Machine is the affected node. It is empty for a cluster-wide finding.
	Machine string `json:"machine,omitempty"`
	// About identifies the cause, and is stable across runs. Text may change, for example when it names a pod.
	About string `json:"about"`
	// Text describes the problem and the fix.
	Text string `json:"text"`
	// Movable is true if the finding is about a Deployment's pod, whose problem follows the pod to another node.
	Movable bool `json:"movable,omitempty"`
	// Fault is set if the finding is about a NotReady node. It is empty in reports from releases up to d46729b0.
	Fault NodeFault `json:"fault,omitempty"`
}

func (f Finding) String() string { return cmp.Or(f.Machine, "cluster") + ": " + f.Text }

// IsProblem reports whether the user has to act on the finding.
func (f Finding) IsProblem() bool { return f.Level == SeverityBroken || f.Level == SeverityRisk }

// HasSameCause reports whether two findings are about the same machine and cause.
func (f Finding) HasSameCause(other Finding) bool {
	return f.Machine == other.Machine && f.About == other.About
}

// Report holds the findings of one control plane.
type Report struct {
	Node string `json:"node"`
	// Local holds the findings that only this control plane can make, about its API server and its connection to the
	// API endpoint.
	Local []Finding `json:"own,omitempty"`
	// Read is true if an API server responded. Cluster holds the findings about the cluster's objects.
	Read    bool      `json:"read"`
	Cluster []Finding `json:"cluster,omitempty"`
	// Checks lists the OptionalChecks that this rendezvous implements. It is empty for releases up to c24c573b.
	Checks   []string  `json:"checks,omitempty"`
	Overview *Overview `json:"overview,omitempty"`
	// Refused holds the reasons why this rendezvous refused pool machines, by machine name.
	Refused map[string]string `json:"refused,omitempty"`
}

// OptionalChecks names the checks that the Report of an earlier release may lack. Add every new check to this list.
var OptionalChecks = []string{"APIServices", "runs", "taints", "workloads"}

// ErrOutdatedRendezvous means that a rendezvous is too old to produce a Report.
var ErrOutdatedRendezvous = errors.New(`the rendezvous is of an earlier release; see docs/operate/upgrade.md, "Update the rendezvous"`)

// ReportResponse is the HTTP response body that carries a Report. Earlier releases respond with a StatusReport
// instead, so Health stays nil.
type ReportResponse struct {
	Health *Report `json:"health"`
}

func hasFindingAbout(findings []Finding, about string) bool {
	return slices.ContainsFunc(findings, func(f Finding) bool { return f.About == about })
}

// Merge combines the reports of several control planes, with one finding for each cause.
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
		// Kubelets report through the API endpoint, so its outage explains the findings about nodes.
		follows := !endpointWorks && f.About == AboutNode
		if !follows && !slices.ContainsFunc(merged, f.HasSameCause) {
			merged = append(merged, f)
		}
	}
	return merged
}
