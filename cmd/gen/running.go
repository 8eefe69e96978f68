package main

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"muster/internal/backup"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/client"
	"muster/internal/secrets"
	"muster/internal/spec"
)

// running is a cluster that runs, as the operator reaches it: through the rendezvous on its control planes.
type running struct {
	*spec.Cluster
	authority *secrets.Authority
	trust     backup.Trust
	// any asks one control plane after the other, and planes ask one each.
	any    *client.Client
	planes []plane
}

// plane is the rendezvous at one address.
type plane struct {
	*client.Client
	// host is its address without the port. node is nil for an address of -via, unless the spec has only one control plane.
	host string
	node *spec.Node
}

func (p plane) String() string {
	if p.node != nil {
		return p.node.Name.V
	}
	return p.host
}

// clusterFlags are the flags of every command that talks to a running cluster.
func (o *options) clusterFlags(c *cobra.Command) {
	o.specFlags(c)
	c.Flags().StringSliceVar(&o.via, "via", nil, "reach the control planes at these addresses, HOST or HOST:PORT with commas between, "+
		"such as 127.0.0.1 for a forwarded port (default: those of the spec)")
}

// connect reads the spec and its secrets. It opens no connection yet.
func (o *options) connect() (*running, error) {
	result, err := o.reported(o.project().Read)
	if err != nil {
		return nil, err
	}
	bundle, err := o.project().Bundle(result.Cluster)
	if err != nil {
		return nil, err
	}
	r := &running{Cluster: result.Cluster}
	if r.authority, err = bundle.Authority(r.Metadata.Name.V); err != nil {
		return nil, err
	}
	cfg, err := r.clientConfig()
	if err != nil {
		return nil, err
	}
	r.trust = backup.Trust{Cluster: cfg.Cluster, CA: cfg.CA}
	nodes, addresses := r.ControlPlanes(), o.via
	for _, n := range nodes {
		if len(o.via) == 0 {
			addresses = append(addresses, n.Address.V.String())
		}
	}
	for i, address := range addresses {
		one := cfg
		p := plane{}
		if p.host, address, err = withPort(address, r.Spec.Rendezvous.Port.V); err != nil {
			return nil, wrongUsage("-via: %v", err)
		}
		if len(o.via) == 0 || len(nodes) == 1 {
			p.node = nodes[min(i, len(nodes)-1)]
		}
		one.Servers, cfg.Servers = []string{address}, append(cfg.Servers, address)
		if p.Client, err = client.New(one); err != nil {
			return nil, err
		}
		r.planes = append(r.planes, p)
	}
	r.any, err = client.New(cfg)
	return r, err
}

// withPort reads HOST or HOST:PORT, and returns the host alone and with its port.
func withPort(address string, usual int) (host, whole string, err error) {
	address = strings.TrimSuffix(strings.TrimPrefix(address, "https://"), "/")
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		host, port = strings.Trim(address, "[]"), strconv.Itoa(usual)
	}
	if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 || host == "" || strings.ContainsAny(host, "/@ ") {
		return "", "", fmt.Errorf("%q is no address: write HOST or HOST:PORT", address)
	}
	return host, net.JoinHostPort(host, port), nil
}

// clientConfig has the operator's credential, and accepts only control planes of the spec.
func (r *running) clientConfig() (cfg client.Config, err error) {
	cfg.Cluster = r.Metadata.Name.V
	cfg.Accept = func(name string) error {
		if !slices.Contains(r.planeNames(), name) {
			return fmt.Errorf("the control plane %s, which answers, is not in the spec", name)
		}
		return nil
	}
	block, _ := pem.Decode(r.authority.Certificate())
	if block == nil {
		return cfg, errors.New("the rendezvous CA is not PEM")
	}
	if cfg.CA, err = x509.ParseCertificate(block.Bytes); err != nil {
		return cfg, err
	}
	pair, err := r.authority.Operator()
	if err != nil {
		return cfg, err
	}
	cfg.Certificate, err = pair.TLS()
	return cfg, err
}

func (r *running) close() {
	r.any.Close()
	for _, p := range r.planes {
		p.Close()
	}
}

func (r *running) planeNames() (names []string) {
	for _, n := range r.ControlPlanes() {
		names = append(names, n.Name.V)
	}
	return names
}

// answer is what one control plane said about its health.
type answer struct {
	plane
	health rendezvous.Health
	err    error
}

// askAll asks all control planes at the same time.
func (r *running) askAll(ctx context.Context) []answer {
	answers := make([]answer, len(r.planes))
	var asking sync.WaitGroup
	for i, p := range r.planes {
		asking.Go(func() {
			health, err := p.Health(ctx)
			answers[i] = answer{p, health, err}
		})
	}
	asking.Wait()
	return answers
}

// first calls one control plane after the other, until one does it or refuses it for all. what is in words.
func (r *running) first(planes []plane, what string, do func(plane) error) error {
	var failures []string
	var earlier []plane
	answered := false
	for _, p := range planes {
		err := do(p)
		var refusal *rendezvous.Error
		switch {
		case rendezvous.LacksCall(err):
			earlier = append(earlier, p)
		case !errors.As(err, &refusal):
			return err
		case refusal.Code == rendezvous.CodeUnavailable || refusal.Code == rendezvous.CodeInternal:
			failures = append(failures, "  "+refusal.Message)
			answered = answered || !errors.As(err, new(*net.OpError))
		default:
			return errors.New(refusal.Message)
		}
	}
	if len(earlier) > 0 {
		failures = append(failures, "  "+r.bringProgram(earlier[0]))
	} else if !answered {
		failures = append(failures,
			"If this computer reaches the control planes at other addresses than those of the spec, name them with -via")
	}
	return fmt.Errorf("no control plane can %s:\n%s", what, strings.Join(failures, "\n"))
}

// bringProgram says how a control plane of an earlier release gets the program of this gen.
func (r *running) bringProgram(p plane) string {
	architecture, login := "amd64", "root"
	for _, t := range r.Targets() {
		if t.IsControlPlane() && (p.node == nil || t.Name.V == p.node.Name.V) {
			architecture = t.Architecture.V
			if len(t.Users.Items) > 0 {
				login = t.Users.Items[0].Name.V
			}
		}
	}
	return fmt.Sprintf(`%s runs the program of an earlier release, which cannot do this. Bring it the newer one; the cluster is not touched:
    %s rendezvous %s >rendezvous && scp rendezvous %s@%s:
    ssh %[4]s@%[5]s 'sudo install rendezvous $(ls /usr/local/bin/rendezvous /opt/bin/rendezvous 2>/dev/null) && `+
		`sudo systemctl restart muster-rendezvous'
  docs/upgrade.md has more, under "A new program for running control planes"`, p, self(), architecture, login, p.host)
}
