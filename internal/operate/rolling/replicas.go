package rolling

import (
	"context"
	"fmt"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
)

type workload struct{ namespace, kind, name string }

// Replicas counts Ready pods.
type Replicas map[workload]int

func workloadOf(p kubeapi.Pod) workload {
	return workload{p.Metadata.Namespace, p.Controller().Kind, p.Controller().Name}
}

func (w workload) String() string { return "the " + w.kind + " " + w.namespace + "/" + w.name }

// workloadsOf counts the Ready ones among some pods.
func workloadsOf(pods []kubeapi.Pod) Replicas {
	all := Replicas{}
	for _, pod := range pods {
		all[workloadOf(pod)] = 0
	}
	for _, pod := range pick.Where(pods, kubeapi.Pod.Ready) {
		all[workloadOf(pod)]++
	}
	return all
}

func (d *Drainer) count(ctx context.Context, of Replicas) (Replicas, error) {
	now, read := Replicas{}, map[string]bool{}
	for w := range of {
		if read[w.namespace] {
			continue
		}
		read[w.namespace] = true
		pods, err := kubeapi.List[kubeapi.Pod](ctx, d.API, "/api/v1/namespaces/"+w.namespace+"/pods")
		if err != nil {
			return nil, err
		}
		for _, pod := range pick.Where(pods, kubeapi.Pod.Ready) {
			if _, asked := of[workloadOf(pod)]; asked {
				now[workloadOf(pod)]++
			}
		}
	}
	return now, nil
}

// AwaitReplicas keeps the next drain from taking a service's last replica. It is no failure if some stay away, because
// their controller may have been scaled down.
func (d *Drainer) AwaitReplicas(ctx context.Context, before Replicas) error {
	return d.AwaitOrWarn(ctx, d.Timeout, func() error {
		now, err := d.count(ctx, before)
		for w, had := range before {
			if err == nil && now[w] < had && w.kind != "Job" && w.kind != "" {
				return fmt.Errorf("%s has %d Ready pods, and had %d", w, now[w], had)
			}
		}
		return err
	})
}
