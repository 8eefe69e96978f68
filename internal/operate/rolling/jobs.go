package rolling

import (
	"context"
	"net/http"
	"slices"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
)

type kubernetesJob struct {
	Spec struct {
		BackoffLimit         int
		BackoffLimitPerIndex *int
		PodFailurePolicy     struct{ Rules []podFailureRule }
	}
	Status struct{ Failed int }
}

type podFailureRule struct {
	Action          string
	OnExitCodes     *struct{}
	OnPodConditions []struct{ Type string }
}

// survivesEvictions reports whether the Job is retried after the given number of evictions. An eviction counts as a
// pod failure, unless the Job's podFailurePolicy ignores the condition DisruptionTarget. The first matching rule
// applies, and an evicted pod may exit with any code. Source: matchPodFailurePolicy in pkg/controller/job of
// Kubernetes 1.37.
func (j kubernetesJob) survivesEvictions(evictions int) bool {
	for _, rule := range j.Spec.PodFailurePolicy.Rules {
		matches := slices.Contains(rule.OnPodConditions, struct{ Type string }{"DisruptionTarget"})
		mayMatch := matches || rule.OnExitCodes != nil
		switch {
		case mayMatch && (rule.Action == "FailJob" || rule.Action == "FailIndex"):
			return false
		case mayMatch && rule.Action == "Count" && !j.hasRetries(evictions):
			return false
		case matches:
			return true
		}
	}
	return j.hasRetries(evictions)
}

func (j kubernetesJob) hasRetries(evictions int) bool {
	if perIndex := j.Spec.BackoffLimitPerIndex; perIndex != nil && *perIndex == 0 {
		return false
	}
	return j.Status.Failed+evictions <= j.Spec.BackoffLimit
}

func isActiveJobPod(p kubeapi.Pod) bool {
	return p.Controller().Kind == "Job" && p.Controller().APIVersion == "batch/v1" && !p.IsTerminating()
}

// findJobsFailedByEviction returns the Jobs that fail permanently if these pods are evicted.
func (d *Drainer) findJobsFailedByEviction(ctx context.Context, pods []kubeapi.Pod) (map[group]bool, error) {
	evictions := map[group]int{}
	for _, pod := range pick.Where(pods, isActiveJobPod) {
		evictions[controllerOf(pod)]++
	}
	failing := map[group]bool{}
	for w, count := range evictions {
		var found kubernetesJob
		err := d.API.Get(ctx, "/apis/batch/v1/namespaces/"+w.Namespace+"/jobs/"+w.Name, &found)
		if err != nil && !kubeapi.HasStatusCode(err, http.StatusNotFound) {
			return nil, err
		}
		if err == nil && !found.survivesEvictions(count) {
			failing[w] = true
		}
	}
	return failing, nil
}
