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
	Local Local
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
	// proven has the name in the certificate of the control plane, once that has answered.
	proven *atomic.Pointer[string]
}

func (p plane) String() string {
	if p.node != nil {
		return p.node.Name.V
	}
	return p.host
}

// ErrAddress is a part of the error for a text that is not HOST or HOST:PORT.
var ErrAddress = errors.New("use HOST or HOST:PORT")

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
	return c.withClients(c.authority.Certificate(), pair)
}

// ConnectReader is Connect with a read-only credential. The Cluster is only good for reading the status.
func ConnectReader(cluster *spec.Cluster, reader *secrets.ReaderCredential, options Options) (*Cluster, error) {
	c := &Cluster{Cluster: cluster, options: options}
	return c.withClients(reader.CA, reader.Pair)
}

// IsReadOnly reports whether the Cluster is one of ConnectReader.
func (c *Cluster) IsReadOnly() bool { return c.bundle == nil }

func (c *Cluster) withClients(ca []byte, pair credential.KeyPair) (*Cluster, error) {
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
		p := plane{proven: &atomic.Pointer[string]{}}
		one.Accept = func(name string) error {
			p.proven.Store(&name)
			return cfg.Accept(name)
		}
		if p.host, address, err = WithPort(address, c.Spec.Rendezvous.Port.V); err != nil {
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
		c.planes = append(c.planes, p)
	}
	c.any, err = client.New(cfg)
	return c, err
}

// WithPort reads HOST or HOST:PORT, and returns the host alone and with its port.
func WithPort(address string, usual int) (host, whole string, err error) {
	address = strings.TrimSuffix(strings.TrimPrefix(address, "https://"), "/")
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		host, port = strings.Trim(address, "[]"), strconv.Itoa(usual)
	}
	if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 || host == "" || strings.ContainsAny(host, "/@ ") {
		return "", "", fmt.Errorf("%q is no address: %w", address, ErrAddress)
	}
	return host, net.JoinHostPort(host, port), nil
}

// clientConfig accepts only control planes of the spec.
func (c *Cluster) clientConfig(ca []byte, pair credential.KeyPair) (cfg client.Config, err error) {
	cfg.UserAgent = c.UserAgent()
	cfg.FormatRefusal = c.options.Hints.Relayed
	cfg.Cluster = c.Metadata.Name.V
	cfg.Accept = func(name string) error {
		if !slices.Contains(c.planeNames(), name) {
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

// Place tells the real cluster from that of gen up, for people.
func (c *Cluster) Place() string {
	if c.IsLocal() {
		return "the virtual machines of gen up for " + c.Metadata.Name.V + ", not in the real cluster"
	}
	var hosts []string
	for _, p := range c.planes {
		hosts = append(hosts, p.host)
	}
	return "the real cluster " + c.Metadata.Name.V + " at " + strings.Join(hosts, ", ")
}

// Close closes idle connections.
func (c *Cluster) Close() {
	c.any.Close()
	for _, p := range c.planes {
		p.Close()
	}
}

func (c *Cluster) nodeNames() (names []string) {
	for _, n := range c.Spec.Nodes.Items {
		names = append(names, n.Name.V)
	}
	return names
}

func (c *Cluster) planeNames() (names []string) {
	for _, n := range c.ControlPlanes() {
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
func (c *Cluster) askAll(ctx context.Context) []answer {
	answers := make([]answer, len(c.planes))
	var asking sync.WaitGroup
	for i, p := range c.planes {
		asking.Go(func() {
			defer panics.Catch()
			health, err := p.Health(ctx)
			answers[i] = answer{p, health, c.withCredentialAdvice(p.String(), err)}
		})
	}
	asking.Wait()
	return answers
}

// first calls one control plane after the other, until one does it or refuses it for all. what is in words.
func (c *Cluster) first(planes []plane, what string, do func(plane) error) error {
	var failures []string
	var earlier []plane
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
		failures = append(failures, "  "+c.bringProgram(earlier[0]))
	} else if c.options.Local != nil {
		failures = append(failures, c.options.Hints.Command("status")+" shows how far the virtual machines are")
	} else if !answered {
		return Unreachable(errors.New(strings.TrimSpace(strings.Join(failures, "\n"))))
	}
	return fmt.Errorf("no control plane can %s:\n%s", what, strings.Join(failures, "\n"))
}

// Unreachable is the error for a real cluster of which no control plane accepts a connection.
func Unreachable(causes error) error {
	return fmt.Errorf("cannot connect to any control plane:\n  %w\n"+
		"If this computer reaches the control planes at other addresses than those of the spec, name them with -via", causes)
}

// bringProgram says how a control plane of an earlier release gets the program of this gen.
func (c *Cluster) bringProgram(p plane) string {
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
