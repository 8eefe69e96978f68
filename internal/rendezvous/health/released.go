package health

import (
	"strings"

	"muster/internal/base/code"
)

// AddCodes sets the codes that a rendezvous of a release up to c24c573b does not report.
func (r *Report) AddCodes() {
	for i, f := range r.Own {
		switch {
		case !f.Code.IsZero():
		case f.About == AboutEndpoint:
			r.Own[i].Code = code.APIEndpointUnavailable
		default:
			r.Own[i].Code = code.APIServerUnavailable
		}
	}
	for i, f := range r.Cluster {
		switch {
		case !f.Code.IsZero():
		case f.Machine == "":
			r.Cluster[i].Code = releasedClusterCode(f)
		default:
			r.Cluster[i].Code = releasedNodeCode(f)
		}
	}
}

// releasedClusterCode derives the code of a finding about the whole cluster. New checks do not belong here.
func releasedClusterCode(f Finding) code.Code {
	isWebhook := strings.Contains(f.About, "webhookconfiguration")
	switch {
	case f.About == AboutReading:
		return code.HealthUnknown
	case f.About == "cordons":
		return code.AllNodesCordoned
	case f.About == "kube-controller-manager", f.About == "kube-scheduler":
		return code.LeaderMissing
	case f.About == "DNS" && f.Level == Note:
		return code.NotTested
	case f.About == "DNS" && f.Level == Starting:
		return code.DNSStarting
	case f.About == "DNS":
		return code.DNSUnavailable
	case isWebhook && f.Level == Note:
		return code.WebhookUnavailable
	case isWebhook:
		return code.WebhookBlocking
	case strings.Contains(f.About, "/"):
		return code.WorkloadUnavailable
	}
	return code.APIServiceUnavailable
}

// releasedNodeCode derives the code of a finding about one node. New checks do not belong here.
func releasedNodeCode(f Finding) code.Code {
	switch {
	case f.About == AboutNode && f.Level == Starting:
		return code.NodeStarting
	case f.About == AboutNode:
		return code.NodeNotReady
	case f.About == AboutChange && f.Level == Broken:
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
	case f.Level == Starting:
		return code.SystemPodStarting
	}
	return code.SystemPodUnhealthy
}
