package apply

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"muster/internal/decode"
	"muster/internal/operate/apply/kubeapi"
	"muster/templates"
)

const systemApps = "/apis/apps/v1/namespaces/kube-system"

// notUsers are the field managers of kubeadm and of the step bootstrap/dns-probe.
var notUsers = []string{"kubeadm", templates.FieldManager}

// writesKubeadmAddons reports whether kubeadm writes CoreDNS and kube-proxy anew in this run.
func (r *run) writesKubeadmAddons() bool {
	return slices.ContainsFunc(r.machines, func(m *machine) bool { return m.wholeUpgrade || m.runsKubeadm && !r.version.HasAddonPhase() })
}

// checkKubeadmAddons names the edits that kubeadm will replace. The API server knows who has written each field.
func (r *run) checkKubeadmAddons(ctx context.Context) error {
	if !r.writesKubeadmAddons() {
		return nil
	}
	pods := []string{"f:spec", "f:template", "f:spec"} // so neither kubectl scale nor rollout restart is an edit
	for _, part := range []struct {
		title, path string
		fields      []string
	}{
		{"the Deployment coredns", systemApps + "/deployments/coredns", pods},
		{"the DaemonSet kube-proxy", systemApps + "/daemonsets/kube-proxy", pods},
		{"kubeconfig.conf in the ConfigMap kube-proxy", system + "/configmaps/kube-proxy", []string{"f:data", "f:kubeconfig.conf"}},
	} {
		var found struct{ Metadata kubeapi.Metadata }
		if err := r.api.Get(ctx, part.path, &found); err != nil && !kubeapi.Is(err, http.StatusNotFound) {
			return err
		}
		for _, written := range found.Metadata.ManagedFields {
			if !slices.Contains(notUsers, written.Manager) && decode.Inside(written.FieldsV1, part.fields...) != nil {
				r.plan.Warnings.addf("", "%s was edited by %s, and kubeadm writes it anew: repeat the edit after this run", part.title,
					written.Manager)
			}
		}
	}
	return nil
}

// awaitKubeadmAddons is needed because kubeadm does not wait for their new pods, and a machine's gate knows only pods
// that were Ready before it. It only warns, because a cluster without a CNI plugin never had a Ready CoreDNS.
func (r *run) awaitKubeadmAddons(ctx context.Context) error {
	return r.awaitOrWarn(ctx, 60*r.Pause, func() error {
		for _, app := range []string{"kube-proxy", "kube-dns"} {
			pods, err := kubeapi.List[kubeapi.Pod](ctx, r.api, system+"/pods?labelSelector=k8s-app%3D"+app)
			if err != nil {
				return err
			}
			for _, pod := range pods {
				if !pod.Ready() && !pod.Ended() && pod.Metadata.DeletionTimestamp == "" {
					return fmt.Errorf("the pod %s is not Ready: see kubectl -n kube-system describe pod %s", pod, pod.Metadata.Name)
				}
			}
		}
		return nil
	})
}
