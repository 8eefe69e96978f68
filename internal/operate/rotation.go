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

// DigestSalt returns the key for the digests of gen apply. Earlier releases used the backup key itself. HMAC hashes a key of
// that length, so this one gives the same digests, and can be stored in the cluster because it decrypts nothing.
func (c *Cluster) DigestSalt() []byte {
	sum := sha256.Sum256(c.BackupKey().Reveal())
	return sum[:]
}

// Rotation is one cluster whose control planes may have either of two secrets.
type Rotation struct {
	// Old is nil if the old secrets are lost.
	New, Old *Cluster
}

// Findings is Cluster.Findings with the secrets that work.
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

// Reachable returns the control planes that answer. The name of one with other secrets than the new ones is not verified.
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

// queryWithNewSecrets returns the answer of one control plane to the new credential, and the index of its address.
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

// CheckRotated fails unless a control plane accepts the new secrets and rejects the old ones. A rendezvous trusts one
// CA, so the first implies the second, which is also tried if the old file is available.
func (r Rotation) CheckRotated(ctx context.Context, node string) error {
	_, index, err := r.queryWithNewSecrets(ctx, node)
	if err != nil || r.Old == nil {
		return err
	}
	pair, err := r.Old.authority.Operator()
	if err != nil {
		return err
	}
	// This client trusts the new CA. Otherwise it would hang up before the server has seen the old certificate.
	former, err := (&Cluster{Cluster: r.New.Cluster, options: r.New.options}).initClients(r.New.RendezvousCA(), pair)
	if err != nil {
		return err
	}
	defer former.Close()
	_, err = former.clients[index].Health(ctx)
	var alert *net.OpError
	switch {
	case errors.As(err, &alert) && alert.Op == "remote error": // how crypto/tls reports an alert
		return nil
	case err == nil:
		return errors.New("the rendezvous still accepts the old secrets")
	}
	return fmt.Errorf("cannot tell whether the rendezvous rejects the old secrets: %w", err)
}

// CheckStore fails unless all of these control planes reach the leader of the same store.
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

// CheckBackup fails until a control plane has written a backup for the new key. It reports no others.
func (r Rotation) CheckBackup(ctx context.Context, node string) error {
	a, _, err := r.queryWithNewSecrets(ctx, node)
	if err == nil && a.health.Backups.Last.IsZero() {
		return fmt.Errorf("%s has no backup with the new key yet: see journalctl -u muster-backup there", node)
	}
	return err
}
