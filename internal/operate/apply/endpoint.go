package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"muster/internal/operate/apply/change"
	"muster/internal/operate/apply/kubeapi"
	"muster/internal/spec"
)

const hostsFile = "/etc/hosts"

// endpointHost is the API's name in a cluster without a VIP or controlPlaneEndpoint. Only /etc/hosts has it.
func (r *run) endpointHost() string {
	return spec.OwnEndpointHost(r.Spec.Cluster.Spec.Kubernetes.ClusterName.V)
}

func addressesOf(name, hosts string) (addresses []string) {
	for line := range strings.Lines(hosts) {
		line, _, _ = strings.Cut(line, "#")
		if words := strings.Fields(line); len(words) > 1 && slices.Contains(words[1:], name) {
			addresses = append(addresses, words[0])
		}
	}
	slices.Sort(addresses)
	return addresses
}

// compareEndpoint finds the machines whose /etc/hosts gains or loses a control plane. A pod has the copy from its
// start. The record has this work before the file changes, because nothing shows it afterwards.
func (r *run) compareEndpoint() {
	host := r.endpointHost()
	for _, m := range r.machines {
		has, gets := addressesOf(host, m.Observed[hostsFile]), addressesOf(host, string(m.Files[hostsFile].Contents))
		if m.Changes(hostsFile) && !slices.Equal(has, gets) && !r.awaits(newEndpoint, m) {
			r.awaited[newEndpoint] = append(r.awaited[newEndpoint], m.name)
			r.record.Awaited[newEndpoint] = slices.Clone(r.awaited[newEndpoint])
		}
		if r.awaits(newEndpoint, m) {
			r.plan.Changes.addf(m.name, "kube-proxy and the CNI plugin's agent restart, to get the new addresses of %s", host)
		}
	}
}

// callsEndpoint reports whether a pod finds the API by its copy of the machine's /etc/hosts.
func (r *run) callsEndpoint(pod kubeapi.Pod) bool {
	if pod.Metadata.Namespace == "kube-system" && pod.Metadata.Labels["k8s-app"] == "kube-proxy" {
		return true
	}
	for _, c := range pod.Spec.Containers {
		for _, variable := range c.Env {
			if pod.Spec.HostNetwork && strings.Contains(variable.Value, r.endpointHost()) {
				return true
			}
		}
	}
	return false
}

// restartCallers replaces these pods of DaemonSets, one after the other.
func (r *run) restartCallers(ctx context.Context, m *machine) error {
	if err := r.refresh(ctx, m); err != nil {
		return err
	}
	daemons, _, err := r.sortPods(ctx, m)
	if err != nil {
		return err
	}
	for _, old := range where(daemons, r.callsEndpoint) {
		r.sayStep(m, "restart %s", old.Controller().Name)
		if err := r.api.Delete(ctx, old.Path()); err != nil {
			return err
		}
		isNew := func(p kubeapi.Pod) bool {
			return workloadOf(p) == workloadOf(old) && p.Metadata.UID != old.Metadata.UID && p.Ready()
		}
		failure := fmt.Errorf("the new pod of %s is not Ready: see kubectl -n %s get pods", workloadOf(old), old.Metadata.Namespace)
		if err := r.awaitSteady(ctx, m.podsPath(), isNew, failure); err != nil {
			return err
		}
	}
	r.recording.Lock()
	defer r.recording.Unlock()
	r.record.Awaited[newEndpoint] = change.Without(r.record.Awaited[newEndpoint], []string{m.name})
	return r.saveCluster(ctx)
}
