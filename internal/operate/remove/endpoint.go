package remove

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"muster/internal/base/pick"
	"muster/internal/base/problem"
	"muster/internal/base/shell"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/session"
	"muster/internal/spec"
)

// checkEndpoint returns why machines would not find the API without a control plane.
func (p *planner) checkEndpoint(ctx context.Context) []string {
	endpoint := p.Kubeadm.Text("controlPlaneEndpoint")
	host, _, err := net.SplitHostPort(endpoint)
	if err != nil {
		host = endpoint
	}
	if len(p.staying) == 0 || host == "" {
		return nil
	}
	if host == spec.OwnEndpointHost(p.Spec.Cluster.Spec.Kubernetes.ClusterName.V) {
		return p.checkHostsFiles(ctx, host)
	}
	addresses := []string{host}
	if _, err := netip.ParseAddr(host); err != nil {
		if addresses, err = p.resolve(ctx, p.staying[0], host); err != nil {
			return []string{fmt.Sprintf("%s cannot resolve the endpoint %s: %v", p.staying[0].Name, host, err)}
		}
	}
	if len(addresses) == 0 || len(pick.Without(addresses, p.leaving.Addresses())) > 0 {
		return nil
	}
	return []string{fmt.Sprintf("all machines reach the API at %s, which is this machine: first move that name or address to a load "+
		"balancer, or to replace the machine, run gen backup and gen restore", endpoint)}
}

// checkHostsFiles is for a cluster without an endpoint, whose machines know only the control planes of their /etc/hosts.
func (p *planner) checkHostsFiles(ctx context.Context, host string) []string {
	const advice = "run gen apply first, with a spec that has all control planes"
	record, err := change.ReadClusterRecord(ctx, p.API)
	if err != nil {
		return []string{err.Error()}
	}
	if waiting := pick.Where(record.Awaited[change.NewEndpoint], p.Nodes().Has); len(waiting) > 0 {
		return []string{fmt.Sprintf("kube-proxy on %s has not got the addresses of the control planes yet: %s", problem.Names(waiting),
			advice)}
	}
	var others []string
	for _, n := range p.staying {
		others = append(others, n.Addresses()...)
	}
	err = session.Counted(p.Pacer, func(ctx context.Context, n *session.Node) error {
		known, err := p.resolve(ctx, n, host)
		if err == nil && len(pick.Without(known, others)) == len(known) {
			return errors.New("its /etc/hosts has no other control plane that is healthy")
		}
		return err
	})(ctx, pick.Where(p.Nodes(), func(n *session.Node) bool { return n != p.leaving && n.Object.Ready() }))
	if err != nil {
		first, _, _ := strings.Cut(err.Error(), "\n")
		return []string{fmt.Sprintf("machines could lose the API (%s): %s", first, advice)}
	}
	return nil
}

// resolve asks a machine for the IP addresses of a name.
func (p *planner) resolve(ctx context.Context, n *session.Node, host string) (addresses []string, err error) {
	seen, err := p.Call(ctx, n, min(p.Stretched(60*p.Pause), p.Timeout), "resolve "+shell.Quote(host), nil)
	for line := range strings.Lines(seen["addresses"]) {
		address, _, _ := strings.Cut(line, " ")
		addresses = append(addresses, address)
	}
	return addresses, err
}
