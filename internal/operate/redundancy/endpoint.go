package redundancy

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"muster/internal/base/code"
	"muster/internal/base/pick"
	"muster/internal/base/problem"
	"muster/internal/base/shell"
	"muster/internal/operate/apply/change"
	"muster/internal/operate/session"
	"muster/internal/spec"
)

// Endpoint checks that the machines can reach the API without one control plane.
type Endpoint struct {
	*session.Session
	Common  session.Config
	Cluster *spec.Cluster
	// Plan gets the assumptions of the check.
	Plan    *session.Plan
	Leaving *session.Node
	// Staying lists the other control planes that are healthy.
	Staying session.Nodes
	// Alternative is the advice for a user who cannot move the endpoint.
	Alternative string
}

// Check returns refusal messages if the API endpoint may stop working without the leaving control plane.
func (p *Endpoint) Check(ctx context.Context) []string {
	endpoint := p.Kubeadm.Text("controlPlaneEndpoint")
	host, port, err := net.SplitHostPort(endpoint)
	if err != nil {
		host = endpoint
		port = fmt.Sprint(spec.DefaultBindPort)
	}
	if len(p.Staying) == 0 || host == "" {
		return nil
	}
	if host == spec.OwnEndpointHost(p.Cluster.Spec.Kubernetes.ClusterName.V) {
		return p.checkHostsFiles(ctx, host)
	}
	err = p.Await(ctx, min(20*p.PollInterval, p.Timeout), func() error { return p.verifyEndpointFailover(ctx, host, port) })
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errMachineIsEndpoint):
		return []string{fmt.Sprintf("all machines reach the API at %s, which is this machine: first move that name or address to a load "+
			"balancer, or %s", endpoint, p.Alternative)}
	case p.Common.AcceptsUnknown(session.CheckEndpoint):
		p.Plan.Assumptions.Addf(code.EndpointAtRisk, p.Leaving.Name, "the API endpoint %s works without it", endpoint)
		return nil
	}
	cause := fmt.Errorf("the API endpoint %s may work only with this machine, because %w: point it at the other control planes",
		endpoint, err)
	return []string{(&session.InconclusiveError{Check: session.CheckEndpoint, Cause: cause}).Error()}
}

var errMachineIsEndpoint = session.Permanent(errors.New("the endpoint has only this machine's addresses"))

// verifyEndpointFailover returns nil if the endpoint leads to a remaining control plane, or is a VIP that a remaining
// control plane will take over. The responding API server is identified by its certificate. The test runs from each
// remaining control plane, because some load balancers do not connect a machine to itself.
func (p *Endpoint) verifyEndpointFailover(ctx context.Context, host, port string) (err error) {
	addresses := []string{host}
	if _, notAnAddress := netip.ParseAddr(host); notAnAddress != nil {
		if addresses, err = p.resolveHost(ctx, p.Staying[0], host); err != nil {
			return err
		}
		if len(addresses) == 0 {
			return fmt.Errorf("%s cannot resolve the name", p.Staying[0].Name)
		}
	}
	addresses = slices.Compact(pick.Without(addresses, p.Leaving.Addresses()))
	if len(addresses) == 0 {
		return errMachineIsEndpoint
	}
	vip := p.Cluster.Spec.Kubernetes.VirtualIP
	var certificates []byte
	for _, n := range p.Staying {
		seen, err := p.Call(ctx, n, p.callTimeout(), "as_endpoint", nil)
		if err != nil {
			return err
		}
		if vip.Set && slices.Contains(addresses, vip.V.String()) && seen.Trimmed("keepalived") == "active" {
			return nil
		}
		certificates = append(certificates, seen["certificate"]...)
	}
	for _, n := range p.Staying {
		for _, address := range addresses {
			url := shell.Quote("https://" + net.JoinHostPort(address, port))
			seen, err := p.Call(ctx, n, p.callTimeout(), "reach_api "+url+" "+base64.StdEncoding.EncodeToString(certificates), nil)
			if err != nil || seen.Trimmed("api") == "ok" {
				return err
			}
		}
	}
	return fmt.Errorf("no other API server answers at %s", strings.Join(addresses, " or "))
}

func (p *Endpoint) callTimeout() time.Duration {
	return min(p.ScaleTimeout(60*p.PollInterval), p.Timeout)
}

// checkHostsFiles returns refusal messages unless /etc/hosts on each other Ready machine lists a healthy remaining
// control plane. It applies to clusters without an external endpoint, whose machines find the API only through
// /etc/hosts.
func (p *Endpoint) checkHostsFiles(ctx context.Context, host string) []string {
	advice := "run " + p.Hints.Command("apply") + " first, with a spec that has all control planes"
	record, err := change.ReadClusterRecord(ctx, p.API)
	if err != nil {
		return []string{err.Error()}
	}
	if waiting := pick.Where(record.PendingWork[change.WorkEndpoint], p.Nodes().Has); len(waiting) > 0 {
		return []string{fmt.Sprintf("kube-proxy on %s has not got the addresses of the control planes yet: %s", problem.Names(waiting),
			advice)}
	}
	var others []string
	for _, n := range p.Staying {
		others = append(others, n.Addresses()...)
	}
	for _, n := range p.Nodes() {
		if n != p.Leaving && !n.Object.IsReady() {
			p.Plan.Assumptions.Add(code.EndpointAtRisk, n.Name,
				"its /etc/hosts has another control plane; gen cannot read it, because the node is not Ready")
		}
	}
	err = session.InParallelWithProgress(p.Poller, func(ctx context.Context, n *session.Node) error {
		known, err := p.resolveHost(ctx, n, host)
		if err == nil && len(pick.Without(known, others)) == len(known) {
			return errors.New("its /etc/hosts has no other control plane that is healthy")
		}
		return err
	})(ctx, pick.Where(p.Nodes(), func(n *session.Node) bool { return n != p.Leaving && n.Object.IsReady() }))
	if err != nil {
		first, _, _ := strings.Cut(err.Error(), "\n")
		return []string{fmt.Sprintf("machines could lose the API (%s): %s", first, advice)}
	}
	return nil
}

// resolveHost resolves a host name on a machine, and returns the IP addresses.
func (p *Endpoint) resolveHost(ctx context.Context, n *session.Node, host string) (addresses []string, err error) {
	seen, err := p.Call(ctx, n, p.callTimeout(), "resolve "+shell.Quote(host), nil)
	for line := range strings.Lines(seen["addresses"]) {
		address, _, _ := strings.Cut(line, " ")
		addresses = append(addresses, address)
	}
	return addresses, err
}
