package health

import (
	"time"

	"muster/internal/base/code"
)

// apiServiceGracePeriod is how long an APIService may be unavailable before that counts as a problem, for example
// while its pod is rescheduled.
const apiServiceGracePeriod = time.Minute

type apiService struct {
	Metadata metadata
	Spec     struct{ Service serviceRef }
	Status   struct{ Conditions conditions }
}

// checkAPIServices reports unavailable aggregated APIs. Pods run without these APIs, so the findings never fail gen
// apply.
func (c *clusterChecker) checkAPIServices() {
	for _, a := range c.apiServices.Items {
		name := a.Metadata.Name
		backend := a.Spec.Service
		available := a.Status.Conditions.find("Available")
		switch {
		case available.Status != "False":
		case !c.isOlderThan(available.LastTransitionTime, apiServiceGracePeriod):
			c.add(code.APIServiceUnavailable, SeverityNote, "", name, "the APIService %s is not available yet", name)
		default:
			c.add(code.APIServiceUnavailable, SeverityRisk, "", name,
				"the APIService %s is unavailable (%s), so namespaces cannot be deleted; fix the Service %s/%s, or "+
					"run kubectl delete apiservice %[1]s", name, available.Reason, backend.Namespace, backend.Name)
		}
	}
}
