package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"slices"
	"sync"

	"muster/internal/base/panics"
	"muster/internal/rendezvous"
)

// Probe asks a control plane that is waiting for a backup whether an API server of the lost cluster still responds.
func (c *Client) Probe(ctx context.Context, asked rendezvous.ProbeRequest) (rendezvous.ProbeResponse, error) {
	return post[rendezvous.ProbeResponse](ctx, c, "/v1/operator/probe", asked)
}

// FindAPIServer returns the first HOST:PORT in addresses whose server presents a certificate from ca, or "". It
// performs only a TLS handshake. It ignores host names and expiry, because a cluster with an invalid certificate can
// still hold a VIP.
func FindAPIServer(ctx context.Context, addresses []string, ca []byte) string {
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: dialTimeout}, Config: &tls.Config{
		InsecureSkipVerify: true, // VerifyConnection checks the issuer
		VerifyConnection: func(state tls.ConnectionState) error {
			own := state.PeerCertificates[0]
			for rest := ca; ; {
				var block *pem.Block
				if block, rest = pem.Decode(rest); block == nil {
					return errors.New("the certificate is from another CA")
				}
				if issuer, err := x509.ParseCertificate(block.Bytes); err == nil && own.CheckSignatureFrom(issuer) == nil {
					return nil
				}
			}
		},
	}}
	found := make([]bool, len(addresses))
	var wg sync.WaitGroup
	for i, address := range addresses {
		wg.Go(func() {
			defer panics.Catch()
			if connection, err := dialer.DialContext(ctx, "tcp", address); err == nil {
				found[i], _ = true, connection.Close()
			}
		})
	}
	wg.Wait()
	if i := slices.Index(found, true); i >= 0 {
		return addresses[i]
	}
	return ""
}
