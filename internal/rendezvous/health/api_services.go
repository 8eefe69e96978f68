package health

import (
	"time"

	"muster/internal/base/code"
)

// apiServiceGracePeriod is how long the server of an APIService may be unavailable, as while its pod moves.
const apiServiceGracePeriod = time.Minute

type apiService struct {
	Metadata metadata
	Spec     struct{ Service serviceRef }
	Status   struct{ Conditions conditions }
}

// checkAPIServices finds aggregated APIs without a server. Pods work without them, so they fail no run of gen apply.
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
