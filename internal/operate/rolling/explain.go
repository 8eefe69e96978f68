package rolling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/base/terminal"
	"muster/internal/operate/kubeapi"
)

// explainDegraded returns an error that lists each degraded workload, with the cause and the next step.
func (l *workloadTracker) explainDegraded(ctx context.Context, degraded []replicaComparison) error {
	var failures []error
	var owners []group
	for _, s := range degraded {
		failures = append(failures, fmt.Errorf("%w: %s", s, l.reader.explainMissingPods(ctx, s)))
		owners = append(owners, s.owner)
	}
	return fmt.Errorf(`%w
  later runs stop until these pods are Ready. If they only start slowly, raise -timeout
  for other fixes, see docs/operate/patching.md, "A workload has lost pods". To continue without these pods, add %s`,
		errors.Join(failures...), acceptFlag(owners...))
}

// explainMissingPods describes why a workload has too few Ready pods, and suggests a kubectl command for details.
func (r *groupReader) explainMissingPods(ctx context.Context, s replicaComparison) string {
	w := s.owner
	pods, err := r.listPods(ctx, w, "")
	if err != nil {
		return "its pods cannot be read: " + err.Error()
	}
	describe := func(kind, name string) string {
		return fmt.Sprintf("\n    kubectl -n %s describe %s %s", w.Namespace, strings.ToLower(kind), name)
	}
	pods = pick.Where(pods, isUnready)
	if len(pods) == 0 && s.missingReady() == 0 {
		return "they are Ready only at times" + describe(w.Kind, w.Name)
	}
	if len(pods) == 0 {
		return "it has created no new pod" + formatInParentheses(r.lastControllerWarning(ctx, w)) + describe(w.Kind, w.Name)
	}
	pod := slices.MaxFunc(pods, func(a, b kubeapi.Pod) int {
		return cmp.Compare(a.Metadata.CreationTimestamp, b.Metadata.CreationTimestamp)
	})
	name := pod.Metadata.Name
	if pod.Spec.NodeName == "" {
		return "the pod " + name + " has no node" + formatInParentheses(r.api.LastWarning(ctx, w.Namespace, name)) + describe("pod", name)
	}
	why := cmp.Or(waitingReason(pod), r.api.LastWarning(ctx, w.Namespace, name))
	return "the pod " + name + " is on " + pod.Spec.NodeName + ", and is not Ready" + formatInParentheses(why) + describe("pod", name)
}

// lastControllerWarning returns a warning of the controllers that create an owner's pods. A Deployment gets no event
// when a quota or a policy refuses the pods of its ReplicaSet.
func (r *groupReader) lastControllerWarning(ctx context.Context, owner group) string {
	for _, controller := range sortedGroups(r.owners) {
		if r.owners[controller] != owner || controller == owner {
			continue
		}
		if warning := r.api.LastWarning(ctx, owner.Namespace, controller.Name); warning != "" {
			return warning
		}
	}
	return r.api.LastWarning(ctx, owner.Namespace, owner.Name)
}

// formatInParentheses formats a message from Kubernetes as one truncated line in parentheses. It returns "" for an
// empty message.
func formatInParentheses(message string) string {
	const most = 300
	message = strings.TrimPrefix(message, "(combined from similar events): ")
	text := []rune(terminal.Masked(strings.Join(strings.Fields(message), " ")))
	switch {
	case len(text) == 0:
		return ""
	case len(text) > most:
		return " (" + string(text[:most]) + "...)"
	}
	return " (" + string(text) + ")"
}

func waitingReason(pod kubeapi.Pod) string {
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if reason := c.State.Waiting.Reason; reason != "" {
			return reason
		}
		if mayBeCrashLooping(c) {
			return fmt.Sprintf("it has exited with %d", c.LastState.Terminated.ExitCode)
		}
	}
	return ""
}
