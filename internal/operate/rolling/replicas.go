package rolling

import (
	"context"
	"fmt"
	"maps"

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

// AwaitReplicas keeps the next drain from taking a service's last replica. It is no failure if some stay away, because
// their controller may have been scaled down.
func (d *Drainer) AwaitReplicas(ctx context.Context, before Replicas) error {
	missing := maps.Clone(before)
	maps.DeleteFunc(missing, func(w workload, _ int) bool { return w.kind == "Job" })
	return d.AwaitOrWarn(ctx, d.Timeout, func() error {
		now, err := d.census.count(ctx, missing)
		if err != nil {
			return err
		}
		maps.DeleteFunc(missing, func(w workload, had int) bool { return now[w] >= had })
		for w, had := range missing {
			return fmt.Errorf("%s has %d Ready pods, and had %d", w, now[w], had)
		}
		return nil
	})
}
