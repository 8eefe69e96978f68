package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/kubeapi"
	"muster/internal/operate/rolling"
	"muster/internal/spec"
)

const hostsFile = "/etc/hosts"

// endpointHost is the API's name in a cluster without a VIP or controlPlaneEndpoint. Only /etc/hosts has it.
func (r *request) endpointHost() string {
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
func (p *clusterPlanner) compareEndpoint() {
	host := p.endpointHost()
	for _, m := range p.machines {
		has, gets := addressesOf(host, m.Observed[hostsFile]), addressesOf(host, string(m.Files[hostsFile].Contents))
		if m.Changes(hostsFile) && !slices.Equal(has, gets) && !p.awaits(change.NewEndpoint, m) {
			p.awaited[change.NewEndpoint] = append(p.awaited[change.NewEndpoint], m.Name)
			p.record.Awaited[change.NewEndpoint] = slices.Clone(p.awaited[change.NewEndpoint])
		}
		if p.awaits(change.NewEndpoint, m) {
			p.plan.Changes.Addf(m.Name, "kube-proxy and the CNI plugin's agent restart, to get the new addresses of %s", host)
		}
	}
}

// callsEndpoint reports whether a pod finds the API by its copy of the machine's /etc/hosts.
func (r *request) callsEndpoint(pod kubeapi.Pod) bool {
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
func (c *addonChanger) restartCallers(ctx context.Context, m *machine) error {
	if err := c.RefreshNode(ctx, m.Node); err != nil {
		return err
	}
	daemons, _, err := rolling.PartitionPods(ctx, c.Session, m.Node)
	if err != nil {
		return err
	}
	for _, old := range pick.Where(daemons, c.callsEndpoint) {
		namespace, owner := old.Metadata.Namespace, old.Controller()
		c.PrintStep(m.Node, "restart %s", owner.Name)
		if err := c.API.Delete(ctx, old.Path()); err != nil {
			return err
		}
		isNew := func(p kubeapi.Pod) bool {
			return p.Metadata.Namespace == namespace && p.Controller().Kind == owner.Kind && p.Controller().Name == owner.Name &&
				p.Metadata.UID != old.Metadata.UID && p.Ready()
		}
		failure := fmt.Errorf("the new pod of the DaemonSet %s/%s is not Ready: see kubectl -n %[1]s get pods", namespace, owner.Name)
		if err := c.awaitSteady(ctx, m.PodsPath(), isNew, failure); err != nil {
			return err
		}
	}
	return c.store.noteDone(ctx, change.NewEndpoint, m)
}
