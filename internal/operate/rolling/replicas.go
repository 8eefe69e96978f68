package rolling

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"muster/internal/operate/kubeapi"
)

// workload is the controller of some pods. Kind is empty for pods without a controller.
type workload struct {
	Namespace string `json:"namespace"`
	Kind      string `json:"kind"`
	Name      string `json:"name"`
}

func workloadOf(p kubeapi.Pod) workload {
	return workload{p.Metadata.Namespace, p.Controller().Kind, p.Controller().Name}
}

func (w workload) String() string { return "the " + w.Kind + " " + w.Namespace + "/" + w.Name }

// isLongRunning is false for a pod that need not have a Ready replacement, because it runs to completion or has no
// controller.
func isLongRunning(p kubeapi.Pod) bool {
	kind := p.Controller().Kind
	return kind != "" && kind != "Job" && cmp.Or(p.Spec.RestartPolicy, "Always") == "Always"
}

// podCounts is the state of a workload at one time.
type podCounts struct {
	Ready int `json:"ready"`
	// Unready counts the other pods that have a node, and Unplaced those for which the scheduler has found none.
	Unready  int `json:"unready,omitempty"`
	Unplaced int `json:"unplaced,omitempty"`
	// Wanted is spec.replicas. For an operator's resource, and for a controller that is gone, it counts the existing pods.
	Wanted int `json:"wanted,omitempty"`
	// Revision identifies the pod template of a StatefulSet, or the spec of an operator's resource.
	Revision string `json:"revision,omitempty"`
}

// replicaComparison compares a workload with its state before the run stopped its pods.
type replicaComparison struct {
	workload    workload
	before, now podCounts
}

// expectedReady returns how many pods have to be Ready. These are all explanations for a lower number than before.
func (s replicaComparison) expectedReady() int {
	isEdited := s.before.Revision != s.now.Revision
	switch s.workload.Kind {
	case "ReplicaSet": // it deletes its unready pods first. A rollout lowers spec.replicas too
		return min(s.before.Ready, s.now.Wanted)
	case "StatefulSet": // it deletes its last pods, whether they are Ready or not. A rollout replaces one pod at a time
		deleted := max(0, s.before.Wanted-s.now.Wanted)
		if isEdited && s.before.Revision != "" {
			deleted++
		}
		return min(s.before.Ready-deleted, s.now.Wanted)
	}
	if isEdited || s.now.Revision == "" { // the operator's resource was edited or deleted
		return min(s.before.Ready, s.now.Wanted)
	}
	return s.before.Ready
}

func (s replicaComparison) missingReady() int { return max(0, s.expectedReady()-s.now.Ready) }

// isWaitingForNode reports whether the missing pods exist, and only lack a node. Other controllers than ReplicaSets may
// create their next pod only after the previous one is Ready.
func (s replicaComparison) isWaitingForNode() bool {
	waiting := s.now.Unplaced - s.before.Unplaced
	if s.workload.Kind == "ReplicaSet" {
		return waiting >= s.missingReady()
	}
	return waiting > 0 && s.now.Unready <= s.before.Unready
}

func (s replicaComparison) Error() string {
	return fmt.Sprintf("%s has %d of %d pods Ready", s.workload, s.now.Ready, s.expectedReady())
}

type workloadCounts map[workload]podCounts

// countPodsByWorkload counts the long-running pods of each controller.
func countPodsByWorkload(pods []kubeapi.Pod) workloadCounts {
	all := workloadCounts{}
	for _, pod := range pods {
		if !isLongRunning(pod) {
			continue
		}
		count := all[workloadOf(pod)]
		if !pod.IsTerminating() && !pod.IsFinished() {
			count.Wanted++
		}
		switch {
		case isServing(pod):
			count.Ready++
		case isUnready(pod) && pod.IsUnschedulable():
			count.Unplaced++
		case isUnready(pod) && pod.Spec.NodeName != "":
			count.Unready++
		}
		all[workloadOf(pod)] = count
	}
	return all
}

func (r workloadCounts) sortedWorkloads() []workload {
	return slices.SortedFunc(maps.Keys(r), func(a, b workload) int { return cmp.Compare(a.String(), b.String()) })
}

func (r workloadCounts) decrementReady(w workload) {
	count := r[w]
	count.Ready--
	r[w] = count
}

func isServing(p kubeapi.Pod) bool {
	return p.IsReady() && !slices.ContainsFunc(p.Status.ContainerStatuses, mayBeCrashLooping)
}

// isUnready reports whether a pod should serve, and does not.
func isUnready(p kubeapi.Pod) bool { return !isServing(p) && !p.IsTerminating() && !p.IsFinished() }

// mayBeCrashLooping reports whether a container has not yet outlived its last short run. Without a readiness probe, a
// container in a crash loop is Ready whenever it runs.
func mayBeCrashLooping(c kubeapi.ContainerStatus) bool {
	last := c.LastState.Terminated
	lasted := last.FinishedAt.Sub(last.StartedAt)
	return last.ExitCode != 0 && lasted < time.Minute && time.Since(c.State.Running.StartedAt) < lasted+5*time.Second
}
