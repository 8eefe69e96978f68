package kubeapi

import (
	"cmp"
	"math"
	"strconv"
	"strings"
)

// ParseQuantity parses a Kubernetes quantity such as 8Gi, or a percentage of whole. It returns 0 for any other text.
func ParseQuantity(text string, whole float64) float64 {
	digits := strings.TrimRight(text, "%numkKMGTPEi")
	amount, _ := strconv.ParseFloat(digits, 64)
	unit := text[len(digits):]
	if unit == "%" {
		return amount * whole / 100
	}
	if prefix, binary := strings.CutSuffix(unit, "i"); binary {
		return amount * math.Pow(1024, float64(strings.Index("KMGTPE", prefix)+1))
	}
	return amount * math.Pow(1000, float64(strings.Index("num kMGTPE", cmp.Or(unit, " "))-3))
}

// ResourceRequest returns the pod's effective request for a resource, as the kubelet computes it. A pod-level request
// takes precedence. Otherwise the result is the sum of the containers and sidecars, or the peak during the init
// containers if that is higher.
func (p Pod) ResourceRequest(resource string) float64 {
	overhead := ParseQuantity(p.Spec.Overhead[resource], 0)
	if own, has := p.Spec.Resources.Requests[resource]; has {
		return ParseQuantity(own, 0) + overhead
	}
	var together, peak float64
	for _, c := range p.Spec.InitContainers {
		request := ParseQuantity(c.Resources.Requests[resource], 0)
		peak = max(peak, together+request)
		if c.RestartPolicy == "Always" {
			together += request
		}
	}
	for _, c := range p.Spec.Containers {
		together += ParseQuantity(c.Resources.Requests[resource], 0)
	}
	return max(together, peak) + overhead
}
