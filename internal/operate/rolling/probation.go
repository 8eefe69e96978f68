package rolling

import (
	"fmt"
	"slices"
	"time"

	"muster/internal/operate/kubeapi"
)

// A pod is on probation until it has stayed Ready for some time. Only then does it count as a working pod.

// probationWithoutProbe is the probation of a container that is Ready as soon as it starts.
const probationWithoutProbe = 30 * time.Second

// maxClockSkew is how far a node's clock may be behind gen's. gen times the probation of newer pods with its own clock.
const maxClockSkew = 5 * time.Minute

func isProbed(c kubeapi.Container) bool { return c.ReadinessProbe != nil || c.StartupProbe != nil }

// probationOf returns how long a pod must stay Ready. Each container needs a probe of its own, because an injected
// sidecar's probe says nothing about the application.
func probationOf(pod kubeapi.Pod, minReady time.Duration) time.Duration {
	lacksProbe := func(c kubeapi.Container) bool { return !isProbed(c) }
	if slices.ContainsFunc(pod.Spec.Containers, lacksProbe) {
		return max(minReady, probationWithoutProbe)
	}
	return minReady
}

// works reports whether a pod is serving, and has passed its probation.
func (r *groupReader) works(pod kubeapi.Pod) bool {
	readySince := pod.Status.Conditions.LastTransition("Ready")
	state := fmt.Sprint(isServing(pod), readySince.UnixNano())
	for _, c := range pod.Status.ContainerStatuses { // after a quick reboot, only the containers may show the restart
		state += fmt.Sprint(" ", c.RestartCount)
		if c.State.Running.StartedAt.After(readySince) {
			readySince = c.State.Running.StartedAt
		}
	}
	readyFor := max(r.stopwatch.observe(pod.Metadata.UID, state), time.Since(readySince)-maxClockSkew)
	return isServing(pod) && readyFor >= probationOf(pod, r.sources[r.ownerOf(pod)].minReady)
}

// stopwatch holds the last observed state of each key.
type stopwatch map[string]observation

type observation struct {
	state string
	since time.Time
}

// observe records the state of a key, and returns for how long gen has seen that state.
func (s stopwatch) observe(key, state string) time.Duration {
	if s[key].state != state {
		s[key] = observation{state, time.Now()}
	}
	return time.Since(s[key].since)
}
