package rolling

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
)

// podCounts is a snapshot of an owner's pods. The exported fields are stored in eviction records.
type podCounts struct {
	// Ready counts the serving pods. Unplaced counts the unschedulable pods.
	Ready    int `json:"ready"`
	Unplaced int `json:"unplaced,omitempty"`
	// Revision is the owner's metadata.generation. It is empty if the owner is deleted.
	Revision string `json:"revision,omitempty"`
	// working counts the serving pods that have passed their probation. existing counts all that have not ended.
	working, existing, crashing int
	// wanted is spec.replicas if hasReplicas is true, and otherwise the same as existing.
	wanted      int
	hasReplicas bool
}

// replicaComparison compares an owner's current pod counts with the counts from before the run stopped its pods. It
// also serves as the error for a degraded owner.
type replicaComparison struct {
	owner       group
	before, now podCounts
	probation   time.Duration
}

// expected returns how many working pods the owner must have. Only a scale-down, or an edit or deletion of an owner
// that has no spec.replicas, explains fewer pods than before.
func (s replicaComparison) expected() int {
	if !s.now.hasReplicas && s.now.Revision != "" && s.now.Revision == s.before.Revision {
		return s.before.Ready
	}
	return min(s.before.Ready, s.now.wanted)
}

func (s replicaComparison) missingReady() int { return max(0, s.expected()-s.now.Ready) }

// isWaitingForNode reports whether the missing pods exist, but are unschedulable.
func (s replicaComparison) isWaitingForNode() bool {
	return s.now.Unplaced-s.before.Unplaced >= s.missingReady()
}

func (s replicaComparison) Error() string {
	if s.missingReady() == 0 {
		return fmt.Sprintf("the new pods of %s have not stayed Ready for %.0f s", s.owner, s.probation.Seconds())
	}
	return fmt.Sprintf("%s has %d of %d pods Ready", s.owner, s.now.Ready, s.expected())
}

// maxListedReplicas is the size above which gen reads the status of a Deployment or ReplicaSet instead of its pods,
// whose list would grow with the cluster. The status of other kinds is not trusted: a StatefulSet's counts terminating
// pods as Ready. Source: computeReplicaStatus in pkg/controller/statefulset of Kubernetes 1.37.
const maxListedReplicas = 10

// statusLag tells whether an owner's status shows the last eviction. The status lags behind, and is not updated while
// the controller manager is down.
type statusLag struct {
	// version is the owner's resourceVersion from the last read, and outdated the one from before the last eviction.
	version, outdated string
	// isUnknown is true if an earlier run has evicted pods.
	isUnknown bool
}

func (l *workloadTracker) recordEviction(owner group) {
	lag := l.lags[owner]
	lag.outdated = lag.version
	l.lags[owner] = lag
}

// compare counts an owner's pods, and pairs the result with earlier counts.
func (l *workloadTracker) compare(ctx context.Context, owner group, before podCounts) (replicaComparison, error) {
	source := l.reader.sources[owner]
	s := replicaComparison{owner: owner, before: before, probation: source.probation()}
	found, err := l.reader.readOwner(ctx, source.Resource)
	if err != nil {
		return s, err
	}
	if found != nil {
		s.now.Revision = fmt.Sprint(found.Metadata.Generation)
		replicas, isNumber := found.Spec.Replicas.(float64)
		s.now.wanted = int(replicas)
		s.now.hasReplicas = isNumber && (source.isBuiltin() || found.hasSelector()) // otherwise it may be a number per shard
	}
	hasTrustedStatus := source.isBuiltin() && owner.Kind != "StatefulSet" && !l.lags[owner].isUnknown
	if hasTrustedStatus && s.now.wanted > maxListedReplicas {
		return l.countByStatus(ctx, s, found)
	}
	pods, err := l.reader.listPods(ctx, owner, "")
	for _, pod := range pods {
		s.now.add(pod, l.reader.works(pod))
	}
	if !s.now.hasReplicas {
		s.now.wanted = s.now.existing
	}
	return s, err
}

func (c *podCounts) add(pod kubeapi.Pod, works bool) {
	if pod.IsTerminating() || pod.IsFinished() {
		return
	}
	c.existing++
	if works {
		c.working++
	}
	if isCrashing(pod) {
		c.crashing++
	}
	if isServing(pod) {
		c.Ready++
	}
	if pod.IsUnschedulable() {
		c.Unplaced++
	}
}

// countByStatus completes the counts of a large owner. After an eviction, its pods pass their probation together.
func (l *workloadTracker) countByStatus(ctx context.Context, s replicaComparison, found *ownerObject) (replicaComparison, error) {
	lag := l.lags[s.owner]
	lag.version = found.Metadata.ResourceVersion
	l.lags[s.owner] = lag
	s.now.existing = found.Status.Replicas
	s.now.Ready = found.Status.ReadyReplicas
	if lag.outdated != "" && lag.outdated == lag.version {
		s.now.Ready--
	}
	s.now.working = s.now.Ready
	if lag.outdated != "" && l.reader.stopwatch.observe(s.owner.String(), fmt.Sprint(lag.outdated, s.missingReady())) < s.probation {
		s.now.working = min(s.now.Ready, s.expected()-1)
	}
	if found.Status.ReadyReplicas >= found.Status.Replicas {
		return s, nil
	}
	pending, err := l.reader.listPods(ctx, s.owner, "&"+unscheduledPodsQuery)
	s.now.Unplaced = len(pick.Where(pending, kubeapi.Pod.IsUnschedulable))
	return s, err
}

// isLongRunning reports whether a pod needs a Ready replacement after its eviction. It is false for a pod that runs to
// completion, or has no controller.
func isLongRunning(p kubeapi.Pod) bool {
	kind := p.Controller().Kind
	return kind != "" && kind != "Job" && cmp.Or(p.Spec.RestartPolicy, "Always") == "Always"
}

func isServing(p kubeapi.Pod) bool {
	return p.IsReady() && !slices.ContainsFunc(p.Status.ContainerStatuses, mayBeCrashLooping)
}

// isUnready reports whether a pod is not serving, although it is neither terminating nor finished.
func isUnready(p kubeapi.Pod) bool { return !isServing(p) && !p.IsTerminating() && !p.IsFinished() }

// backOffReset is how long a container must run until the kubelet restarts it without a delay. Source: the
// CrashLoopBackOff in "Pod Lifecycle" of the Kubernetes documentation.
const backOffReset = 10 * time.Minute

// isCrashing reports whether a pod is unready after a restart, or is Ready only until its next crash.
func isCrashing(p kubeapi.Pod) bool {
	return slices.ContainsFunc(p.Status.ContainerStatuses, func(c kubeapi.ContainerStatus) bool {
		return (c.RestartCount > 0 && isUnready(p)) || (c.RestartCount > 1 && mayCrashAgain(c, backOffReset))
	})
}

// mayBeCrashLooping reports whether a container is too unreliable to count as serving. Without a readiness probe, a
// container in a crash loop is Ready whenever it runs.
func mayBeCrashLooping(c kubeapi.ContainerStatus) bool { return mayCrashAgain(c, time.Minute) }

// mayCrashAgain reports whether a container crashed after a run shorter than limit, and has not yet run longer than
// that since its restart.
func mayCrashAgain(c kubeapi.ContainerStatus, limit time.Duration) bool {
	last := c.LastState.Terminated
	lasted := last.FinishedAt.Sub(last.StartedAt)
	return last.ExitCode != 0 && lasted < limit && time.Since(c.State.Running.StartedAt) < lasted+5*time.Second
}
