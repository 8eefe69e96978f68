package rolling

import (
	"testing"
	"testing/synctest"
	"time"

	"muster/internal/operate/kubeapi"
)

// podWithoutProbe has run for some time, and is Ready or not since then.
func podWithoutProbe(ready string, age time.Duration) (pod kubeapi.Pod) {
	pod.Spec.Containers = []kubeapi.Container{{}}
	pod.Status.ContainerStatuses = []kubeapi.ContainerStatus{{}}
	pod.Status.Conditions = kubeapi.Conditions{{Type: "Ready", Status: ready, LastTransitionTime: time.Now().Add(-age)}}
	return pod
}

// A pod can lose its readiness without a restart, which mayBeCrashLooping does not see.
func TestProbationRestartsWhenAPodIsNotReady(t *testing.T) {
	for name, interrupt := range map[string]func(*groupReader, *kubeapi.Pod){
		"seen": func(r *groupReader, pod *kubeapi.Pod) {
			pod.Status.Conditions[0].Status = "False"
			r.works(*pod)
			pod.Status.Conditions[0].Status = "True"
		},
		"between two reads": func(_ *groupReader, pod *kubeapi.Pod) { *pod = podWithoutProbe("True", 0) },
		"a restart":         func(_ *groupReader, pod *kubeapi.Pod) { pod.Status.ContainerStatuses[0].RestartCount++ },
	} {
		synctest.Test(t, func(t *testing.T) {
			r, pod := newGroupReader(nil), podWithoutProbe("True", 0)
			r.works(pod)
			time.Sleep(20 * time.Second)
			interrupt(r, &pod)
			r.works(pod)
			time.Sleep(29 * time.Second)
			if r.works(pod) {
				t.Errorf("%s: the probation has not restarted", name)
			}
			time.Sleep(time.Second)
			if !r.works(pod) {
				t.Errorf("%s: the probation does not end", name)
			}
		})
	}
}

func TestOnlyOldPodsSkipTheProbation(t *testing.T) {
	rebooted := podWithoutProbe("True", time.Hour)
	rebooted.Status.ContainerStatuses[0].State.Running.StartedAt = time.Now()
	for name, test := range map[string]struct {
		pod   kubeapi.Pod
		works bool
	}{
		"old":                 {podWithoutProbe("True", time.Hour), true},
		"old and unready":     {podWithoutProbe("False", time.Hour), false},
		"a slow node's clock": {podWithoutProbe("True", 4*time.Minute), false},
		"a quick reboot":      {rebooted, false},
	} {
		if got := newGroupReader(nil).works(test.pod); got != test.works {
			t.Errorf("%s: works is %t", name, got)
		}
	}
}
