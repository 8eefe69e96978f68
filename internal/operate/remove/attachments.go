package remove

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/base/problem"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/session"
)

// outOfService lets the controller manager detach a volume that no kubelet has unmounted. Without it that takes six
// minutes, or for ever. Source: KEP 2268.
var outOfService = kubeapi.Taint{Key: "node.kubernetes.io/out-of-service", Value: "gen-remove", Effect: "NoExecute"}

type volumeAttachment struct {
	Metadata kubeapi.Metadata
	Spec     struct {
		NodeName string
		Source   struct{ PersistentVolumeName string }
	}
}

// attached returns the volumes that are attached to the machine. Those of iSCSI and Fibre Channel have no
// VolumeAttachment, and those of CSI leave the Node's status before they are detached.
func (r *removal) attached(ctx context.Context) (names []string, err error) {
	all, err := kubeapi.List[volumeAttachment](ctx, r.API, "/apis/storage.k8s.io/v1/volumeattachments")
	for _, a := range all {
		if a.Spec.NodeName == r.Node {
			names = append(names, cmp.Or(a.Spec.Source.PersistentVolumeName, a.Metadata.Name))
		}
	}
	for _, v := range r.leaving.Object.Status.VolumesAttached {
		if !strings.HasPrefix(v.Name, "kubernetes.io/csi/") {
			names = append(names, v.Name)
		}
	}
	return names, err
}

func stillAttached(names []string) error {
	return fmt.Errorf("these volumes are still attached to it, and no other node may get them until Kubernetes has detached them: %s; "+
		"see kubectl describe volumeattachments", problem.Names(names))
}

func (p *planner) describeAttached(ctx context.Context) error {
	names, err := p.attached(ctx)
	switch {
	case len(names) == 0:
	case !p.hasNode():
		p.plan.Warnings.Add(code.VolumesAttached, p.Node, stillAttached(names).Error())
	case p.Off:
		p.plan.Changes.Addf(p.Node, "these volumes are detached by force, which damages them if it still runs: %s", problem.Names(names))
	}
	p.hasAttached = len(names) > 0 && p.hasNode()
	return err
}

// dropOff deletes the Node last, because the taint needs it, and so do some CSI drivers.
func (r *removal) dropOff(ctx context.Context) error {
	if !r.hasAttached {
		return r.drop(ctx)
	}
	if err := r.CheckLease(ctx); err != nil {
		return err
	}
	if err := r.detach(ctx); err != nil {
		return errors.Join(err, r.untaint(ctx))
	}
	if err := r.drop(ctx); err != nil {
		return errors.Join(err, r.untaint(ctx))
	}
	return nil
}

func (r *removal) detach(ctx context.Context) error {
	if err := r.checkSameNode(ctx); err != nil {
		return err
	}
	err := r.editTaints(ctx, func(taints []kubeapi.Taint) []kubeapi.Taint {
		if slices.ContainsFunc(taints, func(t kubeapi.Taint) bool { return t.Key == outOfService.Key }) {
			return taints
		}
		return append(taints, outOfService)
	})
	if err != nil {
		return err
	}
	pods, err := r.podsLeft(ctx)
	if err != nil {
		return err
	}
	r.deletePods(ctx, pods)
	return r.awaitDetached(ctx, nil)
}

// untaint is for a Node that stays. It also works after Ctrl+C, and leaves a taint that people have set.
func (r *removal) untaint(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	return r.editTaints(ctx, func(taints []kubeapi.Taint) []kubeapi.Taint {
		return slices.DeleteFunc(taints, func(t kubeapi.Taint) bool { return t.Key == outOfService.Key && t.Value == outOfService.Value })
	})
}

// editTaints does nothing if the Node is gone, or is another machine's. It tries again, because the controller manager
// writes the taints of a silent Node too.
func (r *removal) editTaints(ctx context.Context, edit func([]kubeapi.Taint) []kubeapi.Taint) error {
	return r.Await(ctx, 30*r.Pause, func() error {
		node, err := r.sameNode(ctx)
		if node == nil {
			return err
		}
		return r.API.Patch(ctx, r.leaving.Path(), object{"metadata": object{"resourceVersion": node.Metadata.ResourceVersion},
			"spec": object{"taints": edit(node.Spec.Taints)}})
	})
}

// sameNode returns the Node of the plan as it is now, or nil.
func (r *removal) sameNode(ctx context.Context) (*kubeapi.Node, error) {
	var node kubeapi.Node
	if err := r.API.Get(ctx, r.leaving.Path(), &node); err != nil && !kubeapi.Is(err, http.StatusNotFound) {
		return nil, err
	}
	if node.Metadata.UID != r.leaving.Object.Metadata.UID {
		return nil, nil
	}
	return &node, nil
}

// awaitDrainedVolumes gives the kubelet the time to unmount, before it is stopped.
func (r *removal) awaitDrainedVolumes(ctx context.Context) error {
	pods, err := r.PodsOn(ctx, r.leaving)
	if err != nil {
		return err
	}
	pods = slices.DeleteFunc(pods, kubeapi.Pod.Ended)
	volumes, err := r.persistentVolumes(ctx)
	if err != nil {
		return err
	}
	var inUse []string
	for _, v := range volumes {
		if slices.ContainsFunc(pods, v.isUsedBy) {
			inUse = append(inUse, v.Metadata.Name)
		}
	}
	return r.awaitDetached(ctx, inUse)
}

// awaitDetached only warns, because the CSI driver may be broken for good. It does not wait for volumes that are in use.
func (r *removal) awaitDetached(ctx context.Context, inUse []string) error {
	r.Progressf("  %s: waiting until its volumes are detached", r.Node)
	return r.AwaitOrWarn(ctx, r.Timeout, func() error {
		if err := r.Refresh(ctx, r.leaving); err != nil {
			return err
		}
		if r.Off && !r.leaving.KubeletIsSilent() {
			return nil // drop refuses
		}
		names, err := r.attached(ctx)
		switch {
		case err != nil || len(names) == 0:
			return err
		case len(pick.Without(names, inUse)) == 0:
			return session.Permanent(stillAttached(names))
		}
		return stillAttached(names)
	})
}
