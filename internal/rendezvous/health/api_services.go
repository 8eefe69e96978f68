package health

import (
	"time"

	"muster/internal/base/code"
)

// restartTime is how long the server of an APIService may be unavailable, as while its pod moves.
const restartTime = time.Minute

type apiService struct {
	Metadata metadata
	Spec     struct{ Service service }
	Status   struct{ Conditions conditions }
}

// checkAPIServices finds aggregated APIs without a server. Pods work without them, so they fail no run of gen apply.
func (c *check) checkAPIServices() {
	for _, a := range c.apiServices.Items {
		name := a.Metadata.Name
		backend := a.Spec.Service
		available := a.Status.Conditions.named("Available")
		switch {
		case available.Status != "False":
		case !c.isOlder(available.LastTransitionTime, restartTime):
			c.add(code.APIServiceUnavailable, Note, "", name, "the APIService %s is not available yet", name)
		default:
			c.add(code.APIServiceUnavailable, Risk, "", name,
				"the APIService %s is unavailable (%s), so namespaces cannot be deleted; fix the Service %s/%s, or "+
					"run kubectl delete apiservice %[1]s", name, available.Reason, backend.Namespace, backend.Name)
		}
	}
}
