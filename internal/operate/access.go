package operate

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"muster/internal/operate/kubeconfig"
	"muster/internal/rendezvous"
	"muster/internal/secrets/credential"
	"muster/internal/spec"
)

// IssueKubeconfig makes a user a cluster administrator, and returns a kubeconfig entry that was tested from this
// computer. server is the HOST:PORT of the API. If server is empty, the first working address is used, and skipped
// lists why the earlier addresses failed.
func (c *Cluster) IssueKubeconfig(ctx context.Context, user, server string) (entry kubeconfig.Entry, skipped []string, err error) {
	entry.Name = c.ContextName(user)
	if err := c.tryControlPlanes(c.clients, "sign your key",
		func(p controlPlaneClient) error { return issueClientCertificate(ctx, p, user, &entry) }); err != nil {
		return entry, nil, err
	}
	addresses := []string{server}
	if server == "" {
		addresses = c.APIAddresses()
	}
	try := func(address string) (err error) {
		entry.Server, err = kubeconfig.ProbeServer(ctx, address, entry.CA)
		if err != nil {
			return err
		}
		return entry.CheckAccess(ctx)
	}
	for _, address := range addresses {
		err := try(address)
		if err == nil {
			return entry, skipped, nil
		}
		skipped = append(skipped, fmt.Sprintf("%s: %v", address, err))
	}
	return entry, nil, fmt.Errorf("kubectl would not work from this computer, so no file is written:\n  %s\nOpen the port of the API "+
		"for this computer, or name an address that it reaches with -server HOST:PORT", strings.Join(skipped, "\n  "))
}

// ContextName returns the name of a user's entry in a kubeconfig.
func (c *Cluster) ContextName(user string) string {
	return user + "@" + c.Spec.Kubernetes.ClusterName.V
}

// RevokeAccess deletes a user's ClusterRoleBinding.
func (c *Cluster) RevokeAccess(ctx context.Context, user string) error {
	return c.tryControlPlanes(c.clients, "end the rights", func(p controlPlaneClient) error {
		_, err := p.Access(ctx, rendezvous.AccessRequest{User: user, Revoke: true})
		return err
	})
}

// issueClientCertificate generates a private key, has a control plane sign a certificate for it, and stores both in
// entry. The key never leaves this computer.
func issueClientCertificate(ctx context.Context, p controlPlaneClient, name string, entry *kubeconfig.Entry) error {
	granted, err := p.Access(ctx, rendezvous.AccessRequest{User: name})
	if err != nil {
		return err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	request, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{
		Subject: pkix.Name{CommonName: rendezvous.UserNamePrefix + name, Organization: []string{granted.Group}}}, key)
	if err != nil {
		return err
	}
	text := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: request}))
	if granted, err = p.Access(ctx, rendezvous.AccessRequest{User: name, Request: text}); err != nil {
		return err
	}
	encoded, err := x509.MarshalECPrivateKey(key)
	entry.CA, entry.Credential = []byte(granted.CA), credential.KeyPair{Certificate: []byte(granted.Certificate),
		Key: credential.NewSecret(pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: encoded}))}
	return err
}

// APIAddresses returns the HOST:PORT addresses of the Kubernetes API, in order of preference. The controlPlaneEndpoint
// comes first, because it survives the loss of a control plane. Muster's built-in endpoint name is omitted, because
// only the machines can resolve it.
func (c *Cluster) APIAddresses() (all []string) {
	if c.options.Local != nil {
		return []string{c.options.Local.API()}
	}
	k := c.Spec.Kubernetes
	if host, _, _ := net.SplitHostPort(k.ControlPlaneEndpoint.V); host != spec.OwnEndpointHost(k.ClusterName.V) {
		all = append(all, k.ControlPlaneEndpoint.V)
	}
	for _, p := range c.clients {
		for _, t := range c.Targets() {
			address := net.JoinHostPort(p.host, strconv.Itoa(t.Kubernetes.APIServer.BindPort.V))
			if t.IsControlPlane() && (p.node == nil || p.node.Name.V == t.Name.V) && !slices.Contains(all, address) {
				all = append(all, address)
			}
		}
	}
	return all
}
