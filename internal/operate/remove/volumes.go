package remove

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/rolling"
	"muster/internal/operate/session"
)

func (r *removalRun) listPersistentVolumes(ctx context.Context) ([]rolling.PersistentVolume, error) {
	return kubeapi.List[rolling.PersistentVolume](ctx, r.API, "/api/v1/persistentvolumes")
}

// localData lists the data that may exist only on the leaving machine.
type localData struct {
	// claims lists the Bound claims, as NAMESPACE/NAME. others describes unbound volumes and hostPath directories.
	claims, others []string
}

// findLocalData returns the data that the removal may lose. A volume counts as local unless gen can see that its data
// is elsewhere.
func (p *removalPlanner) findLocalData(ctx context.Context) (found localData, err error) {
	volumes, err := p.listPersistentVolumes(ctx)
	if err != nil {
		return found, err
	}
	for _, v := range volumes {
		isLocal, err := p.isLocalVolume(ctx, v)
		switch {
		case err != nil:
			return found, err
		case isLocal && v.Status.Phase == "Bound":
			found.claims = append(found.claims, v.Spec.ClaimRef.Namespace+"/"+v.Spec.ClaimRef.Name)
		case isLocal:
			found.others = append(found.others, "the "+v.Status.Phase+" volume "+v.Metadata.Name)
		}
	}
	_, pods, err := rolling.PartitionPods(ctx, p.Session, p.leaving)
	for _, pod := range pods {
		paths := rolling.WritableHostPaths(pod, p.KubeletRoots)
		if len(paths) > 0 && pod.Controller().Kind != "Node" && !session.IsGenPod(pod) {
			found.others = append(found.others, fmt.Sprintf("the hostPath %s of the pod %s", strings.Join(paths, " and "), pod))
		}
	}
	return found, err
}

// isLocalVolume reports whether a PersistentVolume may keep its data only on the leaving node. A zonal volume is not
// local. A directory that other nodes may mount too has its data on the node of the pod that uses it. Such a directory
// is not local if only DaemonSet pods, or pods on other nodes, use it.
func (p *removalPlanner) isLocalVolume(ctx context.Context, v rolling.PersistentVolume) (bool, error) {
	affinity := v.Spec.NodeAffinity.Required
	wasClaimed := v.Status.Phase != "Available" && v.Spec.ClaimRef.Name != ""
	if !wasClaimed || !affinity.Allows(p.leaving.Object) || !(v.IsDirectory() || affinity.ListsValue(p.Node)) {
		return false, nil
	}
	if !slices.ContainsFunc(p.Nodes(), func(n *session.Node) bool { return n != p.leaving && affinity.Allows(n.Object) }) {
		return true, nil
	}
	if !v.IsDirectory() {
		return false, nil
	}
	pods, err := kubeapi.List[kubeapi.Pod](ctx, p.API, "/api/v1/namespaces/"+v.Spec.ClaimRef.Namespace+"/pods")
	users := pick.Where(pods, func(pod kubeapi.Pod) bool { return v.IsUsedBy(pod) && pod.Spec.NodeName != "" })
	isHere := func(pod kubeapi.Pod) bool { return pod.Spec.NodeName == p.Node && pod.Controller().Kind != "DaemonSet" }
	return len(users) == 0 || slices.ContainsFunc(users, isHere), err
}

// checkLocalDataLoss refuses the removal if local data would be lost, unless the user accepts the loss. The messages
// list every item, because the user consents to the loss of each.
func (p *removalPlanner) checkLocalDataLoss(ctx context.Context) error {
	found, err := p.findLocalData(ctx)
	if err != nil {
		return err
	}
	p.lostClaims = found.claims
	p.plan.Assumptions.Add(code.LocalDataLost, p.Node, "you need no data that DaemonSets, or pods that have moved, left on its disk")
	accepted := p.LoseVolumes || p.Force
	claims, others := strings.Join(found.claims, ", "), strings.Join(found.others, ", ")
	if claims != "" && accepted {
		p.plan.Warnings.Addf(code.LocalDataLost, p.Node,
			"the cluster loses the local volumes of the claims %s; the claims stay until you delete them", claims)
	} else if claims != "" {
		p.addRefusal(code.LocalDataLost,
			fmt.Sprintf("it may be the only node with the volumes of the claims %s: move their data and delete them, or add "+
				"-lose-volumes", claims))
	}
	if others != "" && accepted {
		p.plan.Warnings.Add(code.LocalDataLost, p.Node, "the cluster loses the data in "+others)
	} else if others != "" {
		p.addRefusal(code.LocalDataLost, "it may be the only node with the data in "+others+": copy what you need, and add -lose-volumes")
	}
	return nil
}
