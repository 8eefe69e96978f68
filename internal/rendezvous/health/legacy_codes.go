package health

import (
	"strings"

	"muster/internal/base/code"
)

// FillMissingCodes derives the Code of each finding that has none. Releases up to c24c573b do not send codes.
func (r *Report) FillMissingCodes() {
	for i, f := range r.Local {
		switch {
		case !f.Code.IsZero():
		case f.About == AboutEndpoint:
			r.Local[i].Code = code.APIEndpointUnavailable
		default:
			r.Local[i].Code = code.APIServerUnavailable
		}
	}
	for i, f := range r.Cluster {
		switch {
		case !f.Code.IsZero():
		case f.Machine == "":
			r.Cluster[i].Code = legacyClusterFindingCode(f)
		default:
			r.Cluster[i].Code = legacyNodeFindingCode(f)
		}
	}
}

// legacyClusterFindingCode derives the code of a cluster-wide finding from an earlier release. Do not add new checks
// to this function.
func legacyClusterFindingCode(f Finding) code.Code {
	isWebhook := strings.Contains(f.About, "webhookconfiguration")
	switch {
	case f.About == AboutReadError:
		return code.HealthUnknown
	case f.About == "cordons":
		return code.AllNodesCordoned
	case f.About == "kube-controller-manager", f.About == "kube-scheduler":
		return code.LeaderMissing
	case f.About == "DNS" && f.Level == SeverityNote:
		return code.NotTested
	case f.About == "DNS" && f.Level == SeverityStarting:
		return code.DNSStarting
	case f.About == "DNS":
		return code.DNSUnavailable
	case isWebhook && f.Level == SeverityNote:
		return code.WebhookUnavailable
	case isWebhook:
		return code.WebhookBlocking
	case strings.Contains(f.About, "/"):
		return code.WorkloadUnavailable
	}
	return code.APIServiceUnavailable
}

// legacyNodeFindingCode derives the code of a node's finding from an earlier release. Do not add new checks to this
// function.
func legacyNodeFindingCode(f Finding) code.Code {
	switch {
	case f.About == AboutNode && f.Level == SeverityStarting:
		return code.NodeStarting
	case f.About == AboutNode:
		return code.NodeNotReady
	case f.About == AboutChange && f.Level == SeverityBroken:
		return code.ChangeBrokeNode
	case f.About == AboutChange:
		return code.ChangeUnfinished
	case strings.HasSuffix(f.About, "Pressure"), f.About == "NetworkUnavailable":
		return code.NodePressure
	case strings.Contains(f.About, "/"):
		return code.NodeTainted
	case f.About == aboutPodNetwork:
		return code.PodNetworkBroken
	case f.About == "kubelet":
		return code.KubeletIgnoresPod
	case f.About == "images":
		return code.ImagePullFailed
	case f.About == "sandbox":
		return code.PodSandboxFailed
	case f.About == "DNS":
		return code.DNSSingleNode
	case f.Level == SeverityStarting:
		return code.SystemPodStarting
	}
	return code.SystemPodUnhealthy
}
