package rolling

import (
	"context"
	"fmt"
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
	OnPodConditions []struct{ Type string }
}

// survivesEvictions reports whether the Job is retried after the given number of evictions. An eviction counts as a
// pod failure, unless the Job's podFailurePolicy ignores the condition DisruptionTarget.
func (j kubernetesJob) survivesEvictions(evictions int) bool {
	for _, rule := range j.Spec.PodFailurePolicy.Rules {
		if slices.Contains(rule.OnPodConditions, struct{ Type string }{"DisruptionTarget"}) && rule.Action != "Count" {
			return rule.Action == "Ignore"
		}
	}
	if perIndex := j.Spec.BackoffLimitPerIndex; perIndex != nil && *perIndex == 0 {
		return false
	}
	return j.Status.Failed+evictions <= j.Spec.BackoffLimit
}

func isActiveJobPod(p kubeapi.Pod) bool {
	return p.Controller().Kind == "Job" && p.Controller().APIVersion == "batch/v1" && !p.IsTerminating()
}

// findJobsFailedByEviction returns the Jobs that fail permanently if these pods are evicted.
func (d *Drainer) findJobsFailedByEviction(ctx context.Context, pods []kubeapi.Pod) (map[workload]bool, error) {
	evictions := map[workload]int{}
	for _, pod := range pick.Where(pods, isActiveJobPod) {
		evictions[workloadOf(pod)]++
	}
	failing := map[workload]bool{}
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

func unannouncedJobError(w workload) error {
	return fmt.Errorf("%s would not be retried after an eviction, and the plan does not name it\n"+
		"  run the same command again, when the Job has finished or to accept its loss", w)
}
