// Package operate is what the operator's computer does with a running cluster: it waits for machines, gets credentials
// for kubectl, revokes and reopens, fetches and checks backups, and restores. It reaches the cluster through the
// rendezvous on its control planes. It knows no flags, and prints only through the functions and writers that it is given.
package operate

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
	"sync/atomic"
	"time"

	"muster/internal/base/hint"
	"muster/internal/base/panics"
	"muster/internal/rendezvous"
	"muster/internal/rendezvous/backup"
	"muster/internal/rendezvous/client"
	"muster/internal/secrets"
	"muster/internal/secrets/credential"
	"muster/internal/spec"
)

// Options say how a cluster is reached, and how messages name commands.
type Options struct {
	// Via are HOST or HOST:PORT of the control planes. If it is empty, the spec's addresses are used.
	Via []string
	// Local takes the place of Via and of the spec's addresses, unless it is nil.
	Local LocalVMs
	// Self is what to type to run gen, and Hints formats its commands about this cluster.
	Self  string
	Hints hint.Formatter
	// Secrets says where the secrets came from.
	Secrets string
	// By is the person or CI job that runs gen.
	By  string
	Now func() time.Time
}

// Cluster is a running cluster, as the operator reaches it.
type Cluster struct {
	*spec.Cluster
	options   Options
	bundle    *secrets.Bundle
	authority *secrets.Authority
	trust     backup.TrustAnchor
	// failoverClient asks one control plane after the other, and planes ask one each.
	failoverClient *client.Client
	clients        []controlPlaneClient
}

// controlPlaneClient is the rendezvous at one address.
type controlPlaneClient struct {
	*client.Client
	// host is its address without the port. node is nil for an address of -via, unless the spec has only one control plane.
	host string
	node *spec.Node
	// certificateName has the name in the certificate of the control plane, once that has answered.
	certificateName *atomic.Pointer[string]
}

func (p controlPlaneClient) String() string {
	if p.node != nil {
		return p.node.Name.V
	}
	return p.host
}

// ErrInvalidAddress is a part of the error for a text that is not HOST or HOST:PORT.
var ErrInvalidAddress = errors.New("use HOST or HOST:PORT")

// Connect makes the operator's credential from the secrets. It opens no connection yet. The caller has to close the Cluster.
func Connect(cluster *spec.Cluster, bundle *secrets.Bundle, options Options) (_ *Cluster, err error) {
	c := &Cluster{Cluster: cluster, options: options, bundle: bundle}
	if c.authority, err = bundle.Authority(c.Metadata.Name.V); err != nil {
		return nil, err
	}
	pair, err := c.authority.Operator()
	if err != nil {
		return nil, err
	}
	return c.initClients(c.authority.Certificate(), pair)
}

// ConnectReader is Connect with a read-only credential. The Cluster is only good for reading the status.
func ConnectReader(cluster *spec.Cluster, reader *secrets.ReaderCredential, options Options) (*Cluster, error) {
	c := &Cluster{Cluster: cluster, options: options}
	return c.initClients(reader.CA, reader.Pair)
}

// IsReadOnly reports whether the Cluster is one of ConnectReader.
func (c *Cluster) IsReadOnly() bool { return c.bundle == nil }

func (c *Cluster) initClients(ca []byte, pair credential.KeyPair) (*Cluster, error) {
	cfg, err := c.clientConfig(ca, pair)
	if err != nil {
		return nil, err
	}
	options := c.options
	c.trust = backup.TrustAnchor{Cluster: cfg.Cluster, CA: cfg.CA}
	nodes, addresses := c.ControlPlanes(), options.Via
	if options.Local != nil {
		nodes = slices.DeleteFunc(nodes, func(n *spec.Node) bool { return options.Local.Rendezvous(n.Name.V) == "" })
		if len(nodes) == 0 {
			return nil, fmt.Errorf("no control plane of the spec has a virtual machine: %s creates them", options.Hints.Command("up"))
		}
	}
	for _, n := range nodes {
		if options.Local != nil {
			addresses = append(addresses, options.Local.Rendezvous(n.Name.V))
		} else if len(options.Via) == 0 {
			addresses = append(addresses, n.Address.V.String())
		}
	}
	for i, address := range addresses {
		one := cfg
		p := controlPlaneClient{certificateName: &atomic.Pointer[string]{}}
		one.Accept = func(name string) error {
			p.certificateName.Store(&name)
			return cfg.Accept(name)
		}
		if p.host, address, err = ParseHostPort(address, c.Spec.Rendezvous.Port.V); err != nil {
			return nil, err
		}
		if len(options.Via) == 0 || len(nodes) == 1 {
			p.node = nodes[min(i, len(nodes)-1)]
		}
		one.Servers = []string{address}
		cfg.Servers = append(cfg.Servers, address)
		if p.Client, err = client.New(one); err != nil {
			return nil, err
		}
		c.clients = append(c.clients, p)
	}
	c.failoverClient, err = client.New(cfg)
	return c, err
}

// ParseHostPort reads HOST or HOST:PORT, and returns the host alone and with its port.
func ParseHostPort(address string, defaultPort int) (host, whole string, err error) {
	address = strings.TrimSuffix(strings.TrimPrefix(address, "https://"), "/")
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		host, port = strings.Trim(address, "[]"), strconv.Itoa(defaultPort)
	}
	if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 || host == "" || strings.ContainsAny(host, "/@ ") {
		return "", "", fmt.Errorf("%q is no address: %w", address, ErrInvalidAddress)
	}
	return host, net.JoinHostPort(host, port), nil
}

// clientConfig accepts only control planes of the spec.
func (c *Cluster) clientConfig(ca []byte, pair credential.KeyPair) (cfg client.Config, err error) {
	cfg.UserAgent = c.UserAgent()
	cfg.FormatRefusal = c.options.Hints.Relayed
	cfg.Cluster = c.Metadata.Name.V
	cfg.Accept = func(name string) error {
		if !slices.Contains(c.controlPlaneNames(), name) {
			return fmt.Errorf("the control plane %s, which answers, is not in the spec", name)
		}
		return nil
	}
	block, _ := pem.Decode(ca)
	if block == nil {
		return cfg, errors.New("the rendezvous CA is not PEM")
	}
	if cfg.CA, err = x509.ParseCertificate(block.Bytes); err != nil {
		return cfg, err
	}
	cfg.Certificate, err = pair.TLS()
	return cfg, err
}

// IsLocal reports whether the cluster is that of gen up.
func (c *Cluster) IsLocal() bool { return c.options.Local != nil }

// DescribeLocation tells the real cluster from that of gen up, for people.
func (c *Cluster) DescribeLocation() string {
	if c.IsLocal() {
		return "the virtual machines of gen up for " + c.Metadata.Name.V + ", not in the real cluster"
	}
	var hosts []string
	for _, p := range c.clients {
		hosts = append(hosts, p.host)
	}
	return "the real cluster " + c.Metadata.Name.V + " at " + strings.Join(hosts, ", ")
}

// Close closes idle connections.
func (c *Cluster) Close() {
	c.failoverClient.Close()
	for _, p := range c.clients {
		p.Close()
	}
}

func (c *Cluster) nodeNames() (names []string) {
	for _, n := range c.Spec.Nodes.Items {
		names = append(names, n.Name.V)
	}
	return names
}

func (c *Cluster) controlPlaneNames() (names []string) {
	for _, n := range c.ControlPlanes() {
		names = append(names, n.Name.V)
	}
	return names
}

// healthResponse is what one control plane said about its health.
type healthResponse struct {
	controlPlaneClient
	health rendezvous.Health
	err    error
}

// queryAllHealth asks all control planes at the same time.
func (c *Cluster) queryAllHealth(ctx context.Context) []healthResponse {
	answers := make([]healthResponse, len(c.clients))
	var asking sync.WaitGroup
	for i, p := range c.clients {
		asking.Go(func() {
			defer panics.Catch()
			health, err := p.Health(ctx)
			answers[i] = healthResponse{p, health, c.withCredentialAdvice(p.String(), err)}
		})
	}
	asking.Wait()
	return answers
}

// tryControlPlanes calls one control plane after the other, until one does it or refuses it for all. what is in words.
func (c *Cluster) tryControlPlanes(planes []controlPlaneClient, what string, do func(controlPlaneClient) error) error {
	var failures []string
	var earlier []controlPlaneClient
	answered := false
	for _, p := range planes {
		err := c.withCredentialAdvice(p.String(), do(p))
		var refusal *rendezvous.Error
		switch {
		case rendezvous.IsUnknownCall(err):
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
		failures = append(failures, "  "+c.rendezvousUpdateHint(earlier[0]))
	} else if c.options.Local != nil {
		failures = append(failures, c.options.Hints.Command("status")+" shows how far the virtual machines are")
	} else if !answered {
		return NewUnreachableError(errors.New(strings.TrimSpace(strings.Join(failures, "\n"))))
	}
	return fmt.Errorf("no control plane can %s:\n%s", what, strings.Join(failures, "\n"))
}

// NewUnreachableError is the error for a real cluster of which no control plane accepts a connection.
func NewUnreachableError(causes error) error {
	return fmt.Errorf("cannot connect to any control plane:\n  %w\n"+
		"If this computer reaches the control planes at other addresses than those of the spec, name them with -via", causes)
}

// rendezvousUpdateHint says how a control plane of an earlier release gets the program of this gen.
func (c *Cluster) rendezvousUpdateHint(p controlPlaneClient) string {
	architecture, login := "amd64", "root"
	for _, t := range c.Targets() {
		if t.IsControlPlane() && (p.node == nil || t.Name.V == p.node.Name.V) {
			architecture = t.Architecture.V
			if len(t.Users.Items) > 0 {
				login = t.Users.Items[0].Name.V
			}
		}
	}
	return fmt.Sprintf(`%s runs the rendezvous of an earlier release, which cannot do this. Bring it the new one; the cluster keeps running:
    %s rendezvous %s >rendezvous && scp rendezvous %s@%s:
    ssh %[4]s@%[5]s 'sudo install rendezvous $(ls /usr/local/bin/rendezvous /opt/bin/rendezvous 2>/dev/null) && `+
		`sudo systemctl restart muster-rendezvous'
  See docs/upgrade.md, "Update the rendezvous"`, p, c.options.Self, architecture, login, p.host)
}
