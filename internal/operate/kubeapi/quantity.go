package kubeapi

import (
	"cmp"
	"math"
	"strconv"
	"strings"
)

// ParseQuantity reads a quantity of Kubernetes, or a percentage of a whole. Any other text is 0.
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

// ResourceRequest returns what the kubelet counts for a pod: its own request, or else all that runs together, or its largest
// init container.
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
