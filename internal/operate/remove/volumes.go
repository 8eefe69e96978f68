package remove

import (
	"context"
	"fmt"
	"slices"

	"muster/internal/base/pick"
	"muster/internal/base/problem"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

type persistentVolume struct {
	Spec struct {
		Local, HostPath *struct{}
		ClaimRef        struct{ Namespace, Name string }
		NodeAffinity    struct{ Required kubeapi.NodeSelector }
	}
	Status struct{ Phase string }
}

// checkVolumes finds data that only this machine has. A volume that is bound to its zone is no such data.
func (p *planner) checkVolumes(ctx context.Context) error {
	volumes, err := kubeapi.List[persistentVolume](ctx, p.API, "/api/v1/persistentvolumes")
	if err != nil {
		return err
	}
	var claims []string
	for _, v := range volumes {
		place := v.Spec.NodeAffinity.Required
		allowed := pick.Where(p.Nodes(), func(n *session.Node) bool { return place.Allows(n.Object) })
		isLocal := v.Spec.Local != nil || v.Spec.HostPath != nil || place.Names(p.Node)
		if v.Status.Phase == "Bound" && isLocal && slices.Equal(allowed, []*session.Node{p.leaving}) {
			claims = append(claims, v.Spec.ClaimRef.Namespace+"/"+v.Spec.ClaimRef.Name)
		}
	}
	switch {
	case len(claims) == 0:
	case p.Force:
		p.plan.Warnings.Addf(p.Node, "the cluster loses the local volumes of the claims %s", problem.Names(claims))
	default:
		p.refuse(fmt.Sprintf("only it has the volumes of the claims %s: move their data and delete them, or add -force",
			problem.Names(claims)))
	}
	return nil
}
