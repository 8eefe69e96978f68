package health

import (
	"context"
	"slices"
	"strings"

	"muster/internal/base/code"
)

// workload is a Deployment, a ReplicaSet, a StatefulSet or a DaemonSet.
type workload struct {
	Metadata metadata
	Spec     struct {
		Replicas int
		Template struct {
			Spec struct{ PriorityClassName string }
		}
	}
	// DesiredNumberScheduled and NumberReady are set only for a DaemonSet.
	Status struct{ ReadyReplicas, DesiredNumberScheduled, NumberReady int }
}

func listWorkloads(ctx context.Context, a apiClient, kind string) ([]workload, error) {
	var all objectList[workload]
	err := a.get(ctx, "/apis/apps/v1/"+strings.ToLower(kind)+"s?resourceVersion=0", plainJSON, &all)
	return all.Items, err
}

// checkWorkloads reports user workloads that should have pods but have no Ready pod. The findings are only notes,
// because a broken user workload is not a cluster problem. checkSystemPods covers the system workloads.
func (c *clusterChecker) checkWorkloads(ctx context.Context) error {
	if !c.options.Workloads {
		return nil
	}
	for _, kind := range []string{"Deployment", "StatefulSet", "DaemonSet"} {
		resource := strings.ToLower(kind)
		all, err := listWorkloads(ctx, c.api, kind)
		if err != nil {
			return err
		}
		for _, w := range all {
			namespace, name := w.Metadata.Namespace, w.Metadata.Name
			isCritical := kind == "DaemonSet" || strings.HasPrefix(w.Spec.Template.Spec.PriorityClassName, "system-")
			isOfSystem := isCritical && slices.Contains(systemNamespaces[:], namespace)
			wanted := w.Spec.Replicas + w.Status.DesiredNumberScheduled
			if isOfSystem || wanted == 0 || w.Status.ReadyReplicas+w.Status.NumberReady > 0 || !w.Metadata.DeletionTimestamp.IsZero() {
				continue
			}
			c.add(code.WorkloadUnavailable, SeverityNote, "", resource+"/"+namespace+"/"+name,
				"the %s %s/%s has 0 of %d pods Ready; see kubectl -n %[2]s describe %[5]s %[3]s", kind, namespace, name, wanted, resource)
		}
	}
	return nil
}
