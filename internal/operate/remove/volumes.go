package remove

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

type persistentVolume struct {
	Metadata kubeapi.Metadata
	Spec     struct {
		Local, HostPath *struct{}
		ClaimRef        struct{ Namespace, Name string }
		NodeAffinity    struct{ Required kubeapi.NodeSelector }
	}
	Status struct{ Phase string }
}

func (r *removal) persistentVolumes(ctx context.Context) ([]persistentVolume, error) {
	return kubeapi.List[persistentVolume](ctx, r.API, "/api/v1/persistentvolumes")
}

func (v persistentVolume) isUsedBy(pod kubeapi.Pod) bool {
	for _, volume := range pod.Spec.Volumes {
		if pod.Metadata.Namespace == v.Spec.ClaimRef.Namespace && volume.PersistentVolumeClaim.ClaimName == v.Spec.ClaimRef.Name {
			return true
		}
	}
	return false
}

// localClaims finds data that only this machine has. A volume that is bound to its zone is no such data. A folder that
// any node may mount has its data where its pod is, unless each node has such a pod.
func (p *planner) localClaims(ctx context.Context) (claims []string, err error) {
	volumes, err := p.persistentVolumes(ctx)
	if err != nil || len(volumes) == 0 {
		return nil, err
	}
	pods, err := p.PodsOn(ctx, p.leaving)
	if err != nil {
		return nil, err
	}
	pods = slices.DeleteFunc(pods, func(pod kubeapi.Pod) bool { return pod.Controller().Kind == "DaemonSet" })
	for _, v := range volumes {
		place := v.Spec.NodeAffinity.Required
		allowed := pick.Where(p.Nodes(), func(n *session.Node) bool { return place.Allows(n.Object) })
		isFolder := v.Spec.Local != nil || v.Spec.HostPath != nil
		isPinned := (isFolder || place.Names(p.Node)) && slices.Equal(allowed, []*session.Node{p.leaving})
		if v.Status.Phase == "Bound" && (isPinned || (isFolder && slices.ContainsFunc(pods, v.isUsedBy))) {
			claims = append(claims, v.Spec.ClaimRef.Namespace+"/"+v.Spec.ClaimRef.Name)
		}
	}
	return claims, nil
}

// checkVolumes names all claims, because people consent to the loss of each.
func (p *planner) checkVolumes(ctx context.Context) (err error) {
	if p.lostClaims, err = p.localClaims(ctx); err != nil || len(p.lostClaims) == 0 {
		return err
	}
	names := strings.Join(p.lostClaims, ", ")
	if p.LoseVolumes || p.Force {
		p.plan.Warnings.Addf(p.Node, "the cluster loses the local volumes of the claims %s; the claims stay until you delete them", names)
		return nil
	}
	p.refuse(fmt.Sprintf("only it has the volumes of the claims %s: move their data and delete them, or add -lose-volumes", names))
	return nil
}
