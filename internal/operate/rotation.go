package operate

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"

	"muster/internal/rendezvous"
	"muster/internal/rendezvous/health"
	"muster/internal/secrets/credential"
)

// RendezvousCA returns the certificate of the rendezvous CA, in PEM.
func (c *Cluster) RendezvousCA() []byte { return c.authority.Certificate() }

// DigestSalt returns the HMAC key for the digests of gen apply, which is the SHA-256 of the backup key. Earlier
// releases use the backup key itself. HMAC hashes a key of that length first, so both keys produce the same digests.
// The hash can be stored in the cluster, because it cannot decrypt backups.
func (c *Cluster) DigestSalt() []byte {
	sum := sha256.Sum256(c.BackupKey().Reveal())
	return sum[:]
}

// Rotation is a client for a cluster whose secrets are being rotated. Each control plane may have the old or the new
// secrets.
type Rotation struct {
	// Old is nil if the old secrets are lost.
	New, Old *Cluster
}

// Findings calls Cluster.Findings with the new secrets, or with the old secrets if no control plane accepts the new
// ones.
func (r Rotation) Findings(ctx context.Context) ([]health.Finding, error) {
	findings, err := r.New.Findings(ctx)
	if err == nil || slices.ContainsFunc(r.New.queryAllHealth(ctx), healthResponse.isAccepted) {
		return findings, err
	}
	if r.Old == nil {
		return nil, errors.New("no control plane has the new secrets yet")
	}
	return r.Old.Findings(ctx)
}

// isAccepted reports whether the control plane has accepted the caller's credential.
func (a healthResponse) isAccepted() bool { return a.err == nil || rendezvous.IsUnknownCall(a.err) }

// Reachable returns the names of the control planes that answer. If a control plane does not have the new secrets, its
// name comes from an unverified certificate.
func (r Rotation) Reachable(ctx context.Context) (names []string) {
	for _, a := range r.New.queryAllHealth(ctx) {
		var unknown x509.UnknownAuthorityError
		if a.isAccepted() {
			names = append(names, *a.certificateName.Load())
		} else if errors.As(a.err, &unknown) {
			if id, err := credential.FromCertificate(unknown.Cert, r.New.Metadata.Name.V); err == nil {
				names = append(names, id.Name)
			}
		}
	}
	return names
}

// queryWithNewSecrets returns the health response of the named control plane, and its index in Cluster.clients. It
// fails unless the control plane accepts the new credential.
func (r Rotation) queryWithNewSecrets(ctx context.Context, node string) (healthResponse, int, error) {
	var failure error
	for i, a := range r.New.queryAllHealth(ctx) {
		if a.isAccepted() && *a.certificateName.Load() == node {
			return a, i, nil
		}
		if a.node == nil || a.node.Name.V == node {
			failure = cmp.Or(failure, a.err)
		}
	}
	failure = cmp.Or(failure, errors.New("list every control plane with -via"))
	return healthResponse{}, 0, fmt.Errorf("the rendezvous of %s does not answer with the new secrets: %w", node, failure)
}

// CheckRotated returns an error unless a control plane accepts the new secrets and rejects the old secrets. A
// rendezvous trusts only one CA, so accepting the new secrets implies rejecting the old. The rejection is still tested
// if the old secrets are available.
func (r Rotation) CheckRotated(ctx context.Context, node string) error {
	_, index, err := r.queryWithNewSecrets(ctx, node)
	if err != nil || r.Old == nil {
		return err
	}
	pair, err := r.Old.authority.Operator()
	if err != nil {
		return err
	}
	// This client presents the old certificate, but trusts the new CA. Otherwise it would abort the handshake before
	// the server has seen the certificate.
	former, err := (&Cluster{Cluster: r.New.Cluster, options: r.New.options}).initClients(r.New.RendezvousCA(), pair)
	if err != nil {
		return err
	}
	defer former.Close()
	_, err = former.clients[index].Health(ctx)
	var alert *net.OpError
	switch {
	case errors.As(err, &alert) && alert.Op == "remote error": // crypto/tls reports a TLS alert from the server in this way
		return nil
	case err == nil:
		return errors.New("the rendezvous still accepts the old secrets")
	}
	return fmt.Errorf("cannot tell whether the rendezvous rejects the old secrets: %w", err)
}

// CheckStore returns an error unless all the named control planes reach the leader of the same store.
func (r Rotation) CheckStore(ctx context.Context, nodes []string) error {
	var uid string
	for _, node := range nodes {
		a, _, err := r.queryWithNewSecrets(ctx, node)
		if err != nil {
			return err
		}
		report, err := a.Status(ctx)
		if err != nil {
			return fmt.Errorf("%s cannot read the store, so machines cannot join through it: %w", node, err)
		}
		if report.Trouble != "" || report.Store.UID == "" {
			return fmt.Errorf("%s: %s", node, report.Summary())
		}
		uid = cmp.Or(uid, report.Store.UID)
		if report.Store.UID != uid {
			return fmt.Errorf("%s and %s have different stores: see journalctl -u muster-rendezvous there", nodes[0], node)
		}
	}
	return nil
}

// CheckBackup returns an error until the control plane has written a backup with the new key. A control plane does not
// report backups with other keys.
func (r Rotation) CheckBackup(ctx context.Context, node string) error {
	a, _, err := r.queryWithNewSecrets(ctx, node)
	if err == nil && a.health.Backups.Last.IsZero() {
		return fmt.Errorf("%s has no backup with the new key yet: see journalctl -u muster-backup there", node)
	}
	return err
}
